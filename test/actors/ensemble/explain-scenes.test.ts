/** What `explain` says of attacks that change their addresses, ports or protocols, or that have few words of their own. */
import { expect, test } from 'vitest';
import { endWords } from '#actors/ensemble/explain/ends.ts';
import { type Packets, packetsOf } from '#actors/ensemble/explain/packets.ts';
import { reasonWords } from '#actors/ensemble/explain/words.ts';
import { type LabPacket, TCP, UDP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';
import { evidenceIn, recordingOf } from './lab-packets.ts';

const [SOURCE, TARGET] = ['45.1.2.3', '10.1.1.5'];
const SYN = 2;

type Vary = (k: number) => Partial<LabPacket>;

/** Explains the last report on unanswered packets that come `gapMs` apart. */
const explained = async (count: number, gapMs: number, vary: Vary): Promise<Packets> => {
  const make = ({ packets, beganUs }: Scene): void => {
    for (let k = 0; k < count; k += 1) {
      const ends = { from: address(SOURCE), to: address(TARGET), fromPort: 40_000 + k, toPort: 22 };
      const timeUs = beganUs + k * gapMs * 1000;
      packets.push({ ...ends, protocol: TCP, flags: SYN, timeUs, ...vary(k) });
    }
  };
  const scenario = { ...scenarioNamed('coffee-break'), make };
  const last = (await judgeVariant(scenario, 'development', 1, false)).told.at(-1)!;
  return packetsOf(last.payload, evidenceIn(last));
};

const swept: Vary = (k) => ({ to: address(`10.1.1.${1 + (k % 250)}`) });

test.for<[string, Vary, string]>([
  ['keeps its port', swept, `host ${SOURCE} and tcp and port 22`],
  [
    'moves on to other ports',
    (k) => ({ ...swept(k), toPort: 20 + Math.floor(k / 250) }),
    `host ${SOURCE} and tcp`,
  ],
  [
    'uses TCP and UDP',
    (k) => ({ protocol: k % 2 === 0 ? TCP : UDP, toPort: k + 1 }),
    `host ${SOURCE} and host ${TARGET}`,
  ],
  [
    'changes its address',
    (k) => ({ from: address(`2001:db8:77:1::${k + 1}`), to: address(`2001:db8:1::${k + 1}`) }),
    'net 2001:db8:77:1::/64 and tcp and port 22',
  ],
])('the filter covers a scan that %s', async ([, vary, bpf]) => {
  expect((await explained(1_000, 30, vary)).bpf).toBe(bpf);
});

test('the filter of a flood is not said to match all that was counted', async () => {
  const { bpf, text } = await explained(4_000, 2, (k) => ({ protocol: k < 2_000 ? TCP : UDP }));
  expect(bpf).toMatch(/and (tcp|udp)/);
  expect(text.join(' ')).toContain('other protocols or ports');
});

test('one reverse shell of a busy host is not said to go to several addresses', async () => {
  const [first] = (await recordingOf('reverse-shell', 1, 'a.pcap', 1_000)).told;
  expect(endWords(first!.payload, evidenceIn(first!)).to).toBe('one or more addresses');
});

test('the rule for slow flows says what it has counted', () => {
  const textOf = (feature: string): string =>
    reasonWords('rules', { feature, value: 41, limit: 10 }).text;
  expect(textOf('slow_dos.flows')).toContain('41 long connections');
  expect(textOf('mine.flows')).toContain('41 flows');
});
