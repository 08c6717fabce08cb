import { describe, expect, test } from 'vitest';
import { flowFacts, flowSubject, isProven } from '#actors/ensemble/subjects.ts';
import { select } from '#actors/ml/selection.ts';
import { type Conversations, conversations } from '#actors/telemetry/exporters/conversations.ts';
import type { Exporter } from '#actors/telemetry/exporters/domain.ts';
import type { FlowRecord } from '#actors/telemetry/exporters/record.ts';
import { rowsOf } from '#actors/telemetry/exporters/rows.ts';
import { F, FLOW, FLOW_MARK, flowHandshake, recordsOf, TCP_FLAG } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';

const NOW_S = 1_700_000_000;
const [CLIENT, SERVER] = ['198.51.100.7', '192.0.2.80'];
const router = (): Exporter => ({ name: 'router', sight: { both: 0, one: 0 } });

type Changes = Partial<Omit<FlowRecord, 'addresses'>> & { readonly ago?: number };

const flow = (
  from: string,
  to: string,
  ports: readonly [number, number],
  changes: Changes = {},
) => {
  const { ago = 0, ...rest } = changes;
  const lastUs = (NOW_S - ago) * 1e6;
  const record: FlowRecord = {
    addresses: Uint8Array.from([...parseIp(from)!, ...parseIp(to)!]),
    sourcePort: ports[0],
    destinationPort: ports[1],
    protocol: 6,
    icmpType: 0,
    icmpCode: 0,
    firstUs: lastUs - 1e6,
    lastUs,
    isTimeUnknown: false,
    sampling: 1,
    forward: { packets: 6, bytes: 900, flags: 0x1b },
    ...rest,
  };
  return record;
};
const request = (port: number, changes?: Changes) => flow(CLIENT, SERVER, [port, 443], changes);
const answer = (port: number, changes?: Changes) => flow(SERVER, CLIENT, [443, port], changes);

/** Takes the flows that are due by `untilS`. */
const taken = (waiting: Conversations, untilS: number, countMax: number): FlowRecord[] => {
  const records: FlowRecord[] = [];
  const see = (record: FlowRecord): void => void records.push(structuredClone(record));
  expect(waiting.take(untilS * 1e6, countMax, see)).toBe(records.length);
  return records;
};

const rowOf = (record: FlowRecord) => {
  const { vectors, columns } = rowsOf([record], 1);
  const view = recordsOf(columns);
  const marks = FLOW.get.marks(view, 0);
  return { vector: vectors, view, isOneWay: (marks & FLOW_MARK.oneWay) !== 0 };
};

test('two records of one connection become one flow, whichever is told first', () => {
  const waiting = conversations(20, 100);
  const exporter = router();
  waiting.put(answer(4_000, { forward: { packets: 9, bytes: 9_000, flags: 0x1b } }), exporter);
  waiting.put(request(4_000), exporter);
  const [flow, ...more] = taken(waiting, NOW_S + 60, 10);
  expect(more).toEqual([]);
  const { vector, view, isOneWay } = rowOf(flow!);
  expect(isOneWay).toBe(false);
  expect(flowHandshake(view, 0)).toBe('complete');
  expect([vector[F.dst_port], vector[F.tot_fwd_pkts], vector[F.tot_bwd_pkts]]).toEqual([443, 6, 9]);
  expect(FLOW.get.bytes(view, 0)).toBe(9_900);
});

test.each(['aabb', 'abab', 'abba', 'baab'])(
  'a connection that is told twice (%s) counts once',
  (order) => {
    const [waiting, exporter] = [conversations(20, 100), router()];
    const answered = answer(4_000, { forward: { packets: 9, bytes: 9_000, flags: 0x1b } });
    const fates = [...order].map((one) =>
      waiting.put(one === 'a' ? request(4_000) : answered, exporter),
    );
    expect(fates.toSorted()).toEqual(['repeated', 'repeated', 'taken', 'taken']);
    // The same exchange from the same port at a later time is a new connection.
    for (const again of [request, answer]) waiting.put(again(4_000, { ago: -2 }), exporter);
    const flows = taken(waiting, NOW_S + 60, 10);
    expect(flows.map(({ backward }) => backward?.packets)).toEqual([9, 6]);
  },
);

test.each([
  ['has sent a page', 9_000, 'complete'],
  ['has only repeated its SYN to a forged address', 6 * 80, 'syn'],
])('with the flags of first packets alone, a server that %s', (_, bytes, handshake) => {
  const [waiting, exporter] = [conversations(20, 100), router()];
  waiting.put(request(4_000, { forward: { packets: 6, bytes: 900, flags: 0x02 } }), exporter);
  waiting.put(answer(4_000, { forward: { packets: 6, bytes, flags: 0x12 } }), exporter);
  expect(flowHandshake(rowOf(taken(waiting, NOW_S + 60, 10)[0]!).view, 0)).toBe(handshake);
});

test('a flood of the same reset stays a flood', () => {
  const [waiting, exporter] = [conversations(20, 1_000), router()];
  const reset = request(4_000, { forward: { packets: 1, bytes: 40, flags: 0x04 } });
  for (let k = 0; k < 900; k += 1) waiting.put(reset, exporter);
  expect(taken(waiting, NOW_S + 60, 1_000)).toHaveLength(300);
});

test('of one direction alone the other is missing, and no zero', () => {
  const waiting = conversations(20, 100);
  waiting.put(request(4_000), router());
  const { vector, view, isOneWay } = rowOf(taken(waiting, NOW_S + 60, 10)[0]!);
  expect(isOneWay).toBe(true);
  expect(flowHandshake(view, 0)).toBe('syn');
  for (const name of [
    'tot_bwd_pkts',
    'totlen_bwd_pkts',
    'bwd_header_len',
    'fwd_iat_mean',
  ] as const) {
    expect(vector[F[name]]).toBeNaN();
  }
});

test('who scans from the port of a service does not make its target the initiator', () => {
  const waiting = conversations(20, 100);
  const exporter = router();
  const one = (flags: number): Changes => ({ forward: { packets: 1, bytes: 40, flags } });
  waiting.put(flow(SERVER, CLIENT, [40_000, 53], one(0x14)), exporter);
  waiting.put(flow(CLIENT, SERVER, [53, 40_000], one(0x02)), exporter);
  const [found] = taken(waiting, NOW_S + 60, 10);
  expect([found?.sourcePort, found?.destinationPort]).toEqual([53, 40_000]);
});

test('flows leave in the order of their last packets, though those closed are told first', () => {
  const waiting = conversations(20, 100);
  const exporter = router();
  const agos = [1, 15, 3, 18, 7];
  for (const ago of agos) waiting.put(request(5_000 + ago, { ago }), exporter);
  const ports: number[] = [];
  for (let second = 0; second < 30; second++) {
    ports.push(...taken(waiting, NOW_S + second, 1).map(({ sourcePort }) => sourcePort));
  }
  expect(ports).toEqual([5_018, 5_015, 5_007, 5_003, 5_001]);
  expect(waiting.waiting()).toBe(0);
});

test('a flow leaves by the last packet of either direction, and once', () => {
  const waiting = conversations(20, 100);
  const exporter = router();
  waiting.put(request(1, { ago: 18 }), exporter);
  waiting.put(answer(1, { ago: 2 }), exporter);
  waiting.put(request(2, { ago: 10 }), exporter);
  const left = taken(waiting, NOW_S + 60, 10);
  expect(left.map(({ lastUs }) => NOW_S - lastUs / 1e6)).toEqual([10, 2]);
  expect(waiting.waiting()).toBe(0);
});

test('sampled packets of one direction are one flow for a few seconds', () => {
  const waiting = conversations(20, 100);
  const exporter = router();
  const packet = (ago: number): FlowRecord => {
    const { lastUs } = request(1, { ago });
    const forward = { packets: 100, bytes: 9_000, flags: 0x10 };
    return { ...request(1, { ago }), firstUs: lastUs, sampling: 100, isSample: true, forward };
  };
  for (const ago of [9, 8, 7, 6, 3, 2]) waiting.put(packet(ago), exporter);
  const left = taken(waiting, NOW_S + 60, 10);
  expect(left.map(({ forward }) => forward.packets)).toEqual([400, 200]);
});

test('no more wait than the bound says, and one that completes another always may', () => {
  const waiting = conversations(20, 3);
  const exporter = router();
  const fates = [1, 2, 3, 4].map((port) => waiting.put(request(port), exporter));
  expect(fates).toEqual(['taken', 'taken', 'taken', 'full']);
  expect(waiting.put(answer(2), exporter)).toBe('taken');
});

test('silence is an answer only of an exporter that tells both directions', () => {
  const silent = (port: number): FlowRecord =>
    flow(CLIENT, SERVER, [port, 53], { protocol: 17, ago: -1 });
  const exporters = [router(), router()];
  const unanswered = exporters.map((exporter, index) => {
    const waiting = conversations(20, 1_000);
    for (let port = 1; port <= 100; port++) {
      waiting.put(request(port), exporter);
      if (index === 0) waiting.put(answer(port), exporter);
    }
    waiting.put(silent(9), exporter);
    return taken(waiting, NOW_S + 60, 1_000).at(-1)?.backward?.packets;
  });
  expect(unanswered).toEqual([0, undefined]);
});

test('of a sample nothing is said of flags, and silence means nothing', () => {
  const { vector, view } = rowOf(request(4_000, { sampling: 100 }));
  expect(vector[F.syn_flag_cnt]).toBeNaN();
  expect(flowHandshake(view, 0)).toBe('none');
});

test('a model is not asked about it, and evidence leaves out what was not said', () => {
  const { vectors, columns } = rowsOf([request(4_000)], 1);
  const knows = { packetsMin: 2, protocols: [6], forwardPayloadMinBytes: 0 };
  const { rows, broken, unlike } = select(knows, vectors, recordsOf(columns), 1);
  expect([rows.length, broken, unlike['told by an exporter']]).toEqual([0, 0, 1]);
  const { vector } = flowFacts(recordsOf(columns), 0, vectors);
  expect(vector).toMatchObject({ tot_fwd_pkts: 6, dst_port: 443 });
  expect(vector).not.toHaveProperty('tot_bwd_pkts');
});

describe('several routers', () => {
  const named = (name: string): Exporter => ({ ...router(), name });
  const packetsOf = (told: readonly (readonly [string, FlowRecord])[]) => {
    const waiting = conversations(20, 100);
    const routers = new Map(told.map(([name]) => [name, named(name)]));
    for (const [name, record] of told) waiting.put(record, routers.get(name)!);
    const flows = taken(waiting, NOW_S + 60, 10);
    expect(waiting.waiting()).toBe(0);
    return flows.map(({ forward, backward }) => [forward.packets, backward?.packets]);
  };
  const both = (name: string, changes?: Changes) =>
    [request(4_000, changes), answer(4_000, changes)].map((one) => [name, one] as const);

  test('on one path tell one flow, though their clocks differ', () => {
    expect(packetsOf([...both('a'), ...both('b', { ago: 2 }), ...both('c')])).toEqual([[6, 6]]);
  });

  test('tell one flow where each has both directions in one record', () => {
    const whole = request(4_000, { backward: { packets: 9, bytes: 9_000, flags: 0x1b } });
    const told = ['a', 'b'].map((name) => [name, whole] as const);
    expect(packetsOf(told)).toEqual([[6, 9]]);
  });

  test('of which one stands behind a filter: the one that has seen more counts', () => {
    const few = request(4_000, { forward: { packets: 1, bytes: 60, flags: 2 } });
    expect(packetsOf([['a', few], ...both('b')])).toEqual([[6, 6]]);
    expect(packetsOf([...both('b'), ['a', few]])).toEqual([[6, 6]]);
  });

  test('tell one direction each, and who began is not taken from their clocks', () => {
    const waiting = conversations(20, 100);
    waiting.put(flow(SERVER, CLIENT, [53, 4_000], { protocol: 17, ago: 1 }), named('in'));
    waiting.put(flow(CLIENT, SERVER, [4_000, 53], { protocol: 17 }), named('out'));
    expect(taken(waiting, NOW_S + 60, 10)).toMatchObject([
      { destinationPort: 53, backward: { packets: 6 } },
    ]);
    expect([waiting.merges(), waiting.merges()]).toEqual([1, 0]);
  });

  test('tell one flow although their clocks differ by as much as is left uncorrected', () => {
    const answered = answer(4_000, { ago: 9 });
    expect(
      packetsOf([
        ['in', answered],
        ['out', request(4_000)],
      ]),
    ).toEqual([[6, 6]]);
  });

  test('do not make a flow longer by the difference of their clocks', () => {
    const waiting = conversations(20, 100);
    waiting.put(answer(4_000, { ago: 9 }), named('in'));
    waiting.put(request(4_000), named('out'));
    const flows = taken(waiting, NOW_S + 60, 10);
    expect(flows.map(({ firstUs, lastUs }) => lastUs - firstUs)).toEqual([1e6]);
  });

  test('do not make one flow of a burst of flows between the same ports', () => {
    const burst = Array.from({ length: 10 }, (_, k) => ({ ago: 10 - k }));
    const told = burst.flatMap((when) => [...both('a', when), ...both('b', when)]);
    expect(packetsOf(told).length).toBeGreaterThan(5);
  });

  test('tell two flows where those were at different times, or are samples', () => {
    expect(packetsOf([...both('a'), ...both('b', { ago: 19 })])).toHaveLength(2);
    const sample = { sampling: 100 };
    expect(packetsOf([...both('a', sample), ...both('b', sample)])).toHaveLength(2);
  });
});

describe('an exporter without flags', () => {
  const { syn, ack, psh, rst } = TCP_FLAG;
  /** Builds one direction of a flow from the sizes of its IPv4 packets, as Linux sends them. */
  const way = (sizes: readonly number[], flags?: number) => ({
    forward: { packets: sizes.length, bytes: sizes.reduce((sum, one) => sum + one), flags },
  });
  const presumed = (...flows: readonly (readonly [readonly number[], readonly number[]])[]) => {
    const waiting = conversations(20, 100);
    const exporter = router();
    return flows.map(([there, back], k) => {
      const ago = -100 * k;
      if (back.length > 0) waiting.put(answer(40_000, { ...way(back), ago }), exporter);
      waiting.put(request(40_000, { ...way(there), ago }), exporter);
      const [{ forward, backward }] = taken(waiting, NOW_S + 60 - ago, 10) as [FlowRecord];
      return [forward.flags, backward?.flags];
    });
  };
  const TALK = [
    [60, 52, 569, 52, 52],
    [60, 52, 1_400, 52],
  ] as const;

  test.each([
    ['asked in vain', [60, 60, 60], [], [syn, undefined]],
    ['told in one direction', TALK[0], [], [syn | ack | psh, undefined]],
    ['a download since before the start', Array(900).fill(52), [], [ack, undefined]],
    ['refused', [60], [40], [syn, rst | ack]],
    ['left half open', [60], [60, 60, 60], [syn, syn | ack]],
    ['opened in silence', [60, 52, 52], [60, 52], [syn | ack, syn | ack]],
    [
      'used for a few words by Windows',
      [52, 40, 40, 40, 40, 84],
      [52, 40, 40, 40, 60],
      [syn | ack | psh, syn | ack | psh],
    ],
    ['used', ...TALK, [syn | ack | psh, syn | ack | psh]],
    ['kept alive since before the start', [52], [52], [ack, ack]],
    ['used since before the start', [200], [900], [ack | psh, ack | psh]],
  ])('tells of a connection that was %s', (_, there, back, flags) => {
    expect(presumed([there, back])).toEqual([flags]);
  });

  test('tells the later parts of a connection, which begin nothing', () => {
    expect(presumed(TALK, TALK, [[40], []]).slice(1)).toEqual([
      [ack | psh, ack | psh],
      [ack, undefined],
    ]);
  });

  test.each([
    ['a connection that was idle for two hours begins nothing', 2, ack | psh],
    ['a connection on the ports of one of yesterday is a new one', 24, syn | ack | psh],
  ])('%s', (_, hours, flags) => {
    const waiting = conversations(20, 100);
    const exporter = router();
    const told = [0, 1, 2].map((k) => {
      const ago = -3_600 * hours * k;
      waiting.put(request(40_000, { ...way(TALK[0]), ago }), exporter);
      return taken(waiting, NOW_S + 60 - ago, 10)[0]?.forward.flags;
    });
    expect(told).toEqual([syn | ack | psh, flags, flags]);
  });

  test('is known by an answer without any, where it writes 0', () => {
    const waiting = conversations(20, 100);
    const exporter = router();
    const flagsOf = (ago: number, ...records: readonly FlowRecord[]) => {
      for (const one of records) waiting.put(one, exporter);
      return taken(waiting, NOW_S + 60 - ago, 10).map(({ forward }) => forward.flags);
    };
    expect(flagsOf(0, request(40_000, way([60], 0)))).toEqual([0]);
    const later = (sizes: readonly number[]) => ({ ...way(sizes, 0), ago: -100 });
    const told = [request(40_001, later([60])), answer(40_001, later([40]))];
    expect(flagsOf(-100, ...told, request(40_002, later([60])))).toEqual([syn, syn]);
  });

  test('is known by a client that talks without any, where it tells one direction', () => {
    const waiting = conversations(20, 100);
    waiting.put(request(40_000, way(TALK[0], 0)), router());
    expect(taken(waiting, NOW_S + 60, 10)).toMatchObject([{ areFlagsPresumed: true }]);
  });

  test('is not known by later fragments, which never have any', () => {
    const waiting = conversations(20, 100);
    waiting.put(flow(CLIENT, SERVER, [0, 0], way([1_500, 1_500, 1_500, 301], 0)), router());
    expect(taken(waiting, NOW_S + 60, 10)).toMatchObject([{ forward: { flags: 0 } }]);
  });

  test('tells by its times who has called a high port', () => {
    const waiting = conversations(20, 100);
    const exporter = router();
    waiting.put(flow(SERVER, CLIENT, [60_000, 40_000], way(TALK[1])), exporter);
    waiting.put(flow(CLIENT, SERVER, [40_000, 60_000], { ...way(TALK[0]), ago: 1 }), exporter);
    expect(taken(waiting, NOW_S + 60, 10)).toMatchObject([{ destinationPort: 60_000 }]);
  });

  test('does not make a server a scanner that answers forged SYN without options', () => {
    const waiting = conversations(20, 100);
    const exporter = router();
    waiting.put(flow(SERVER, CLIENT, [8_080, 50_000], way([44])), exporter);
    waiting.put(flow(CLIENT, SERVER, [50_000, 8_080], way([40])), exporter);
    expect(taken(waiting, NOW_S + 60, 10)).toMatchObject([{ destinationPort: 8_080 }]);
  });

  test('proves no address, and the evidence says that its flags are presumed', () => {
    const waiting = conversations(20, 100);
    waiting.put(request(40_000, { ...way(TALK[0]), backward: way(TALK[1]).forward }), router());
    const { view, vector } = rowOf(taken(waiting, NOW_S + 60, 10)[0]!);
    expect(flowFacts(view, 0, vector)).toMatchObject({ handshake: 'complete', presumedFlags: 1 });
    expect(isProven('dos', flowSubject(view, 0))).toBe(false);
  });
});
