/** Attempts that are repeated over minutes to an hour, and ordinary traffic that resembles them. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { heedGuesses, judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { judgeTries, newTries } from '#actors/math/tries/tries.ts';
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import {
  F,
  FEATURE_COUNT,
  FLOW,
  floatsOf,
  HANDSHAKES,
  recordsOf,
  WINDOW,
  WINDOW_SIDES,
} from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { BEGAN_S, batchOf, type Flow } from './contacts.ts';

const settings = config.parse({});
const SERVER = '10.0.0.7';
const STRANGER = '198.51.100.4';

type Window = {
  readonly atS: number;
  readonly side: 'source' | 'destination';
  readonly address: string;
  readonly logins: number;
  readonly port?: number;
};

const windowsOf = (windows: readonly Window[]): Uint8Array => {
  const bytes = new Uint8Array(windows.length * WINDOW.size);
  const view = recordsOf(bytes);
  windows.forEach(({ atS, side, address, logins, port = 22 }, row) => {
    WINDOW.set.spanMs(view, row, 60_000);
    WINDOW.set.lastMs(view, row, (BEGAN_S + atS) * 1000);
    WINDOW.set.side(view, row, WINDOW_SIDES.indexOf(side));
    WINDOW.set.authSessions(view, row, logins);
    WINDOW.set.authPort(view, row, port);
    WINDOW.address.address(view, row).set(parseIp(address)!);
    WINDOW.address.topPeer(view, row).set(parseIp(STRANGER)!);
  });
  return bytes;
};

const judge = (
  flows: readonly Flow[],
  windows: readonly Window[] = [],
  failed = false,
  lastsS = 0.2,
) => {
  const batch = { ...batchOf(flows), windows: windows.length, aggregates: windowsOf(windows) };
  for (let row = 0; row < flows.length; row += 1) {
    const view = recordsOf(batch.columns);
    FLOW.set.lastUs(view, row, FLOW.get.firstUs(view, row) + lastsS * 1e6);
  }
  if (failed) {
    const view = recordsOf(batch.columns);
    for (let row = 0; row < flows.length; row += 1) {
      FLOW.set.handshake(view, row, HANDSHAKES.indexOf('syn'));
    }
  }
  const found = judgeTries(settings, newTries(settings), newHabits(settings), batch);
  return found.map(({ subject, threat, reasons: [{ feature }] }) => [subject, threat, feature]);
};

/** TLS sessions of nearly equal size, which begin 0.3 to 1.1 seconds apart. */
const guesses = (count: number, more: Partial<Flow> = {}): Flow[] => {
  let atS = 0;
  return Array.from({ length: count }, (_, i) => {
    atS += 0.3 + 0.2 * ((i * i) % 5);
    const up = 700 + (i % 7);
    return {
      ...{ atS, from: STRANGER, to: SERVER, port: 993, up, down: 3_000 + (i % 3) },
      ...{ clues: CLUE.hello, ...more },
    };
  });
};

test('passwords are guessed where short sessions end alike, though nobody can listen', () => {
  // The server waits before it refuses.
  expect(judge(guesses(40), [], false, 2)).toEqual([[39, 'brute_force', 'habit.alikeSessions']]);
  expect(judge(guesses(40), [], false, 0.5)).toEqual([]);
  expect(judge(guesses(40, { port: 8_291 }))).toHaveLength(1);
  expect(judge(guesses(40, { port: 34_567, clues: CLUE.unheard }))).toHaveLength(1);
  expect(judge(guesses(100, { port: 443 }))[0]).toEqual([
    ...[99, 'brute_force', 'habit.alikeSessions'],
  ]);
});

test.each<[string, Flow[]]>([
  ['answers of all lengths', guesses(200).map((one, i) => ({ ...one, down: 900 * (1 + (i % 9)) }))],
  ['by the clock', guesses(200).map((one, i) => ({ ...one, atS: 2 * i }))],
  [
    'now and then',
    guesses(200, { port: 443 }).map((one, i) => ({ ...one, atS: 2.9 * i + (i % 2) })),
  ],
  ['always the same question', guesses(200, { port: 443, up: 500 })],
  ['a web site that can be read', guesses(200, { port: 80, clues: CLUE.asks })],
  ['a program of the own network', guesses(200, { port: 443, from: '10.0.0.9' })],
  ['a program with the right password', guesses(200, { from: '10.0.0.9' })],
])('no guesses: %s', (_, flows) => {
  expect(judge(flows)).toEqual([]);
});

test('an internal mail client that repeats one password is not guessing', () => {
  const from = '10.0.0.9';
  expect(judge(guesses(40, { from, up: 700 }), [], false, 2)).toEqual([]);
  expect(judge(guesses(40, { from }), [], false, 2)).toHaveLength(1);
  expect(judge(guesses(40, { up: 700 }), [], false, 2)).toHaveLength(1);
});

test('guesses at a database are found in logs, which do not show who closed a connection', () => {
  expect(judge(guesses(100, { port: 3_306 }))).toEqual([]);
  expect(judge(guesses(100, { port: 3_306, context: CONTEXT.logged }))).toHaveLength(1);
});

test.each([389, 636, 6_379])(
  'valid TLS clients on port %i cannot be told from guessers',
  (port) => {
    expect(judge(guesses(100, { port }))).toEqual([]);
    expect(judge(guesses(100, { port, context: CONTEXT.logged }))).toEqual([]);
  },
);

test.each([389, 6_379])(
  'plain sessions on port %i are not judged by their sizes, because a refusal would be readable',
  (port) => {
    expect(judge(guesses(100, { port, clues: CLUE.unheard }))).toEqual([]);
  },
);

const PORTS = [21, 22, 23, 25, 53, 80, 110, 111, 135, 139, 143, 443, 445, 993, 995, 3306];

test('a scan that waits a minute between two ports is found within the hour', () => {
  const slow = PORTS.map((port, i) => ({ atS: 60 * i, from: STRANGER, to: SERVER, port }));
  expect(judge(slow, [], true)).toEqual([
    [14, 'port_scan', 'habit.portsInVain'],
    [15, 'port_scan', 'habit.portsInVain'],
  ]);
  expect(
    judge(
      slow.map((one, i) => ({ ...one, atS: 400 * i })),
      [],
      true,
    ),
  ).toEqual([]);
  // Data connections, such as those of FTP, go to negotiated high ports.
  expect(
    judge(
      slow.map((one, i) => ({ ...one, port: 30_000 + i })),
      [],
      true,
    ),
  ).toEqual([]);
  expect(judge(slow)).toEqual([]);
});

test.each([
  ['a FIN that nobody answers', true, { forward: 1, back: 0 }],
  ['an ACK that is reset', true, { forward: 1, back: 1, resets: 1 }],
  ['a reset', false, { forward: 1, back: 0, resets: 1 }],
  ['a SYN-ACK of the other side', false, { forward: 0, back: 1, syns: 1 }],
  ['a SYN-ACK of the other side that is reset', false, { forward: 1, back: 1, syns: 1, resets: 1 }],
  ['an old connection that is kept alive', false, { forward: 1, back: 1 }],
  ['an old connection that has something to say', false, { forward: 3, back: 0, bytes: 900 }],
])('without a SYN of its own, %s at each port is a patient scan: %s', (_, isScan, seen) => {
  const { forward, back, syns = 0, resets = 0, bytes = 0 } = seen as { [count: string]: number };
  const batch = batchOf(
    PORTS.map((port, i) => ({ atS: 60 * i, from: STRANGER, to: SERVER, port })),
  );
  const [view, vectors] = [recordsOf(batch.columns), floatsOf(batch.vectors)];
  for (let row = 0; row < batch.flows; row += 1) {
    FLOW.set.handshake(view, row, HANDSHAKES.indexOf('none'));
    FLOW.set.packets(view, row, forward! + back!);
    FLOW.set.forwardPackets(view, row, forward!);
    FLOW.set.payloadBytes(view, row, bytes);
    vectors[row * FEATURE_COUNT + F.syn_flag_cnt] = syns;
    vectors[row * FEATURE_COUNT + F.rst_flag_cnt] = resets;
  }
  const whole = { ...batch, windows: 0, aggregates: windowsOf([]) };
  expect(judgeTries(settings, newTries(settings), newHabits(settings), whole).length > 0).toBe(
    isScan,
  );
});

test('who looks at one host after the other is found, though all of them answer', () => {
  const looks = (port: number, up: number, from = STRANGER): Flow[] =>
    Array.from({ length: 15 }, (_, i) => ({ atS: 9 * i, from, to: `10.0.0.${i + 1}`, port, up }));
  expect(judge(looks(22, 0))).toEqual([[14, 'port_scan', 'habit.lookedAt']]);
  expect(judge(looks(22, 3_000))).toEqual([]);
  expect(judge(looks(443, 0))).toEqual([]);
  expect(judge(looks(22, 0, '10.0.0.99'))).toEqual([]);
});

test('who reads the directory and then asks all hosts for their shares takes stock', () => {
  const shares = Array.from({ length: 12 }, (_, i) => ({
    ...{ atS: 10 + i, to: `10.0.0.${i + 100}`, port: 445, up: 2_000, down: 2_000 },
  }));
  const read = (down: number): Flow => ({ atS: 1, to: SERVER, port: 389, down });
  expect(judge([read(900_000), ...shares])).toEqual([[12, 'malware_c2', 'habit.censusHosts']]);
  expect(judge([read(9_000), ...shares])).toEqual([]);
});

test('the half hour begins with the large read, whatever else the host asks the directory', () => {
  const read = (atS: number, down = 9_000): Flow => ({ atS, to: SERVER, port: 389, down });
  const shares = (atS: number): Flow[] =>
    Array.from({ length: 12 }, (_, i) => ({ atS: atS + i, to: `10.0.0.${i + 100}`, port: 445 }));
  const past = [read(0), read(1_700, 900_000), read(1_750), read(1_900)];
  expect(judge([...past, ...shares(2_000)])).toEqual([[15, 'malware_c2', 'habit.censusHosts']]);
  expect(judge([...past, ...shares(3_510)])).toEqual([]);
});

test('a host that copies the directory is found, unless it has one itself', () => {
  const copies = { doubts: DOUBT.bindsCopies | DOUBT.getsThird, down: 90_000 };
  const copy: Flow = { atS: 9, from: '10.0.0.20', to: SERVER, port: 49_667, ...copies };
  expect(judge([copy])).toEqual([[0, 'malware_c2', 'habit.copiedDirectory']]);
  expect(judge([{ atS: 1, from: '10.0.0.21', to: '10.0.0.20', port: 389 }, copy])).toEqual([]);
  expect(judge([{ ...copy, doubts: DOUBT.getsThird }])).toEqual([]);
  expect(judge([{ ...copy, down: 3_000 }])).toEqual([]);
});

test('nobody needs thirty tickets at once', () => {
  const asked = (everyS: number, down: number): Flow[] =>
    Array.from({ length: 30 }, (_, i) => ({ atS: everyS * i, to: SERVER, port: 88, down }));
  expect(judge(asked(0.1, 1_500))).toEqual([[29, 'malware_c2', 'habit.ticketsAtOnce']]);
  expect(judge(asked(2, 1_500))).toEqual([]);
  // A server where many people log in gets an error before each of their tickets.
  const logins = asked(0.05, 1_500).flatMap((one) => [{ ...one, down: 150 }, one]);
  expect(judge(logins)).toEqual([]);
  // Responses this small are Kerberos errors, which are counted elsewhere.
  expect(judge(asked(0.1, 150))).toEqual([]);
});

test('who goes from one machine to the next, and stays logged in, is found at the third login', () => {
  const login = (from: number, to: number, atS: number, closed: Flow['closed'] = 'fin'): Flow => ({
    ...{ atS, from: `10.0.0.${from}`, to: `10.0.0.${to}`, port: 22, segments: 40, closed },
  });
  const chain = [login(3, 4, 60), login(2, 3, 30), login(1, 2, 1)];
  expect(judge(chain, [], false, 90)).toEqual([[2, 'malware_c2', 'habit.chainedLogins']]);
  // Neither a single jump host nor logins that do not overlap in time form a chain.
  expect(judge([login(2, 3, 30), login(2, 4, 60), login(1, 2, 1)], [], false, 90)).toEqual([]);
  expect(judge(chain, [], false, 20)).toEqual([]);
});

test('two logins that happen to use the same port are not one that lasted from day to day', () => {
  const login = (from: number, atS: number): Flow => ({
    ...{ atS, from: `10.0.0.${from}`, to: `10.0.0.${from + 1}`, port: 22, segments: 40 },
  });
  const apart = [login(1, 0), login(2, 40_000), login(3, 40_030), login(1, 86_400)];
  expect(judge(apart, [], false, 90)).toEqual([]);
});

test('a herd that tries one password each is found at its victim', () => {
  const minutes = Array.from({ length: 12 }, (_, i) => ({
    ...({ atS: 60 * i, side: 'destination', address: SERVER, logins: 10 } as const),
  }));
  const bots = Array.from({ length: 40 }, (_, i) => ({
    ...{ atS: 10 * i, from: `198.51.100.${i + 1}`, to: SERVER, port: 22 },
  }));
  const tries = newTries(settings);
  const found = (flows: readonly Flow[], windows: readonly Window[]) =>
    judgeTries(settings, tries, newHabits(settings), {
      ...{ ...batchOf(flows), windows: windows.length, aggregates: windowsOf(windows) },
    });
  // A server's clients are counted only after it has refused a login.
  expect(found([], minutes.slice(0, 1))).toEqual([]);
  expect(found(bots, minutes.slice(1))[0]).toMatchObject({
    ...{ subject: 47, threat: 'brute_force' },
    reasons: [{ value: 80 }, { feature: 'habit.herdMembers', value: 40 }],
  });
});

test('a colleague who does not stop is found, and a program with an old password is not', () => {
  const minutes = (logins: number, port = 22): Window[] =>
    Array.from({ length: 11 }, (_, i) => ({
      ...({ atS: 60 * i, side: 'source', address: '10.0.0.9', logins, port } as const),
    }));
  expect(judge([], minutes(6))).toEqual([
    [9, 'brute_force', 'habit.persistentLogins'],
    [10, 'brute_force', 'habit.persistentLogins'],
  ]);
  expect(judge([], minutes(4))).toEqual([]);
  expect(judge([], minutes(6, 993))).toEqual([]);
});

test('a flood of ticket requests is not remembered one by one', () => {
  const flood = Array.from({ length: 2_000 }, (_, i) => ({ atS: i / 500, to: SERVER, port: 88 }));
  const tries = newTries(settings);
  const batch = { ...batchOf(flood), windows: 0, aggregates: windowsOf([]) };
  judgeTries(settings, tries, newHabits(settings), batch);
  expect(tries.domain.tickets.values.flat().length).toBeLessThan(flood.length / 4);
});

test('the sessions of other hosts do not hide a chain of logins', () => {
  const login = (from: string, to: string, atS: number): Flow => ({
    atS,
    from,
    to,
    port: 22,
    segments: 40,
  });
  const desktops = (atS: number): Flow[] =>
    Array.from({ length: 100 }, (_, i) => ({ ...login(`10.0.1.${i}`, SERVER, atS), port: 3_389 }));
  const flows = [1, 2, 3].flatMap((n) => [
    ...desktops(30 * n),
    login(`10.0.0.${n}`, `10.0.0.${n + 1}`, 30 * n),
  ]);
  expect(judge(flows, [], false, 90)).toEqual([[302, 'malware_c2', 'habit.chainedLogins']]);
});

test('a slow scan is found on a host with many open ports, if twice as many are closed', () => {
  const isFound = (open: number, closed: number): boolean => {
    const flows = Array.from({ length: 1 + open + closed }, (_, i) => ({
      ...{ atS: 9 * i, from: STRANGER, to: SERVER, port: 1_000 + i },
    }));
    const batch = { ...batchOf(flows), windows: 0, aggregates: windowsOf([]) };
    for (let row = 0; row < flows.length; row += 1) {
      const isOpen = row > 0 && row <= open;
      if (!isOpen) FLOW.set.handshake(recordsOf(batch.columns), row, HANDSHAKES.indexOf('syn'));
    }
    return judgeTries(settings, newTries(settings), newHabits(settings), batch).length > 0;
  };
  expect(isFound(32, 90)).toBe(true);
  expect(isFound(40, 90)).toBe(true);
  expect(isFound(40, 70)).toBe(false);
  expect(isFound(100, 150)).toBe(false);
});

test('failed logins that a restarted source repeats count once', () => {
  const accusedAfter = (minutes: readonly number[]): number => {
    const habits = newHabits(settings);
    const failed = { side: 'source', address: STRANGER, logins: 2 } as const;
    for (const minute of minutes)
      heedGuesses(habits, windowsOf([{ ...failed, atS: 60 * minute }]), 1);
    return judgeHabits(
      settings,
      habits,
      batchOf([{ atS: 500, from: STRANGER, to: SERVER, port: 22 }]),
    ).length;
  };
  const first = [0, 1, 2, 3, 4];
  expect(accusedAfter([...first, ...first])).toBe(0);
  expect(accusedAfter([...first, ...first, 5, 6, 7, 8])).toBe(1);
  // The clock is set back.
  expect(accusedAfter([30, ...first, 5, 6, 7, 8])).toBe(1);
});

test('pings that a restarted source repeats count once', () => {
  const habits = newHabits(settings);
  const accusedAt = (atS: number): number => {
    const batch = batchOf([{ atS, to: STRANGER }]);
    FLOW.set.protocol(recordsOf(batch.columns), 0, 1);
    FLOW.set.nameBytes(recordsOf(batch.columns), 0, 2_500);
    return judgeHabits(settings, habits, batch).length;
  };
  expect([0, 0, 130].map(accusedAt)).toEqual([0, 0, 1]);
});

test('the keep-alives of open SMB sessions are no enumeration, but requests in them are', () => {
  const read: Flow = { atS: 1, to: SERVER, port: 389, down: 900_000 };
  const part = { atS: 10, port: 445, isLater: true };
  const parts = (up: number): Flow[] =>
    Array.from({ length: 12 }, (_, i) => ({ ...part, to: `10.0.0.${i + 100}`, up }));
  expect(judge([read, ...parts(144)])).toEqual([]);
  expect(judge([read, ...parts(700)])).toHaveLength(1);
});

test('flow records with too few packets for a login form no chain', () => {
  const chain = (packets: number): Flow[] =>
    [3, 2, 1].map((k) => ({
      ...{ atS: 20 * k, from: `10.0.0.${k}`, to: `10.0.0.${k + 1}`, port: 22 },
      ...{ segments: Number.NaN, packets },
    }));
  expect(judge(chain(5), [], false, 90)).toEqual([]);
  expect(judge(chain(40), [], false, 90)).toHaveLength(1);
});
