import { expect, test } from 'vitest';
import { A, alarm, B, type Host, host, windowOf } from './core-host.ts';

const [FIRST, SECOND] = ['4be1c6f0-93a5', '0c5d2a4e-7f18'];

const answer = (h: Host, seq: number, id: string, outcome = 'published') =>
  h
    .step({ kind: 'published', id, outcome, epoch: 1, seq } as Parameters<Host['step']>[0])
    .filter(({ effect }) => effect === 'signal')
    .map(({ event }) => event);

const grow = (h: Host): void => {
  h.batch(2, windowOf(A, 1_000));
  h.abstains('math', 2);
  h.abstains('ml', 2);
  h.says('rules', 2, 0.99);
};

test.each(['published', 'duplicate'])('a report is announced once when it is %s', (outcome) => {
  const h = host();
  alarm(h, 1);
  expect(answer(h, 1, FIRST, outcome)).toMatchObject([
    {
      topic: 'incident',
      text: `4be1c6f0 port scan from ${A} against ${B}`,
      fields: { id: FIRST, firstId: FIRST, threat: 'port_scan', source: A, target: B, severity: 4 },
    },
  ]);
  expect(answer(h, 1, FIRST, outcome)).toEqual([]);
});

test('an update names the first report', () => {
  const h = host();
  alarm(h, 1);
  grow(h);
  answer(h, 1, FIRST);
  expect(answer(h, 2, SECOND)).toMatchObject([
    {
      text: expect.stringMatching(/^0c5d2a4e updates 4be1c6f0: port scan/),
      fields: { firstId: FIRST },
    },
  ]);
});

test('a dropped report is not announced, and the next one counts as the first', () => {
  const h = host();
  alarm(h, 1);
  grow(h);
  expect(answer(h, 1, FIRST, 'dropped')).toEqual([]);
  expect(answer(h, 2, SECOND)).toMatchObject([{ fields: { id: SECOND, firstId: SECOND } }]);
});

test('a protected address is not named', () => {
  const h = host({ protected: [`${A}/32`] });
  alarm(h, 1);
  const said = JSON.stringify(answer(h, 1, FIRST));
  expect(said).toContain(B);
  expect(said).not.toContain(A);
});
