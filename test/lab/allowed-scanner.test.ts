import { expect, test } from 'vitest';
import { allowanceFor } from '#proto/expected.ts';
import { courseOf } from '../../bench/detection/evaluation/allowance.ts';
import { judgeVariant } from '../../bench/detection/evaluation/variant.ts';
import { scenarioNamed } from './scenarios.ts';

let once: ReturnType<typeof judgeVariant> | undefined;
const judged = () => {
  once ??= judgeVariant(scenarioNamed('allowed-scanner'), 'development', 2, false);
  return once;
};

test('a scanner is blocked until a person allows it, and from then on only reported', async () => {
  const { incidents, told, allowed } = await judged();
  const { address } = allowed!;
  const accused = incidents.map(({ threat, source }) => `${threat} ${source}`);
  expect(accused).toEqual(Array(4).fill(`port_scan ${address}`));
  const { type, src_ip: srcIp, dst_ip: dstIp } = told[0]!.payload;
  const offered = allowanceFor({ type, srcIp, dstIp }, 'lab.yaml')?.command;
  expect(offered).toBe(`node runtime decisions allow lab.yaml --for 7d ${address}`);
  expect(await courseOf(told, allowed!)).toEqual({
    before: { reported: 2, blocked: 2 },
    isLifted: true,
    after: { reported: 2, blocked: 0 },
  });
});

test('the allowance of another address leaves the scanner blocked', async () => {
  const { told, allowed } = await judged();
  expect(await courseOf(told, allowed!, '198.51.100.7')).toEqual({
    before: { reported: 2, blocked: 2 },
    isLifted: false,
    after: { reported: 2, blocked: 2 },
  });
});
