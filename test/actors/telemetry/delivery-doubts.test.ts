import { expect, test } from 'vitest';
import { doubtsOfDelivery, doubtsOfLetter } from '#actors/telemetry/capture/delivery-doubts.ts';
import { DOUBT } from '#proto/doubts.ts';

const { delivers, loot, archive } = DOUBT;

test.for([
  ['STOR PW_anna-OFFICE7_2027_01_04.html\r\n', delivers | loot],
  ['STOR keylog.zip\r\n', delivers | loot | archive],
  ['STOR prices.csv\r\n', delivers],
] as const)('an upload is judged by its name: %j', ([line, doubts]) => {
  expect(doubtsOfDelivery(line)).toBe(doubts);
});

test.for([
  ['Subject: Passwords Recovered', loot],
  ['Content-Disposition: attachment; filename="Screenshot.jpeg"', loot],
  ['Subject: Lunch\r\n\r\nI forgot my password.', 0],
] as const)('a mail is judged by its subject and its files: %j', ([text, doubts]) => {
  expect(doubtsOfLetter(`From: a@a.example\r\nTo: b@b.example\r\n${text}\r\n`)).toBe(doubts);
});
