import { expect, test } from 'vitest';
import { isQuiet } from '#actors/notify/quiet.ts';

const NIGHT = { from: '22:00', to: '07:00', zone: 'Europe/Berlin', severityMin: 9 };

test.for([
  ['2027-01-15T20:59:59Z', false],
  ['2027-01-15T21:00:00Z', true],
  ['2027-01-15T23:00:00Z', true],
  ['2027-01-16T05:59:59Z', true],
  ['2027-01-16T06:00:00Z', false],
  ['2027-07-15T20:00:00Z', true],
  ['2027-07-16T05:00:00Z', false],
] as const)('quiet hours span midnight and follow summer time: at %s, %s', ([time, expected]) => {
  expect(isQuiet(NIGHT, Date.parse(time))).toBe(expected);
});
