/** Weak signs against an external server are weighed together. None of them causes a finding alone. */
import { expect, test } from 'vitest';
import { DOUBT_WORDS } from '#actors/ensemble/explain/doubt-words.ts';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { batchOf, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
const judge = (batch: ReturnType<typeof batchOf>) =>
  judgeHabits(settings, newHabits(settings), batch);
const accusedOf = (...flows: readonly Flow[]): readonly string[] =>
  judge(batchOf(flows)).map(({ threat, reasons }) => `${threat} ${reasons[0].feature}`);
const DOUBTED = 'malware_c2 habit.doubts';
const STOLEN = 'data_exfil habit.theftDoubts';

const web = (doubts: number, clues = 0): Flow => ({
  ...{ atS: 0, to: MASTER, port: 80, doubts },
  clues: CLUE.asks | CLUE.sends | clues,
});
const { sealed, masked, pretends, unnamed, anybodys, knowsItself, delivers, loot } = DOUBT;

test('coded bytes both ways need one more point on the web', () => {
  expect(accusedOf(web(sealed | masked))).toEqual([]);
  expect(accusedOf(web(sealed | pretends | unnamed))).toEqual([]);
  expect(accusedOf(web(sealed | masked | pretends))).toEqual([DOUBTED]);
});

test('each point stands in the reasons, in words', () => {
  const [found] = judge(batchOf([web(sealed | masked | unnamed)]));
  const names = found!.reasons.slice(1).map(({ feature }) => feature.replace('habit.doubt.', ''));
  expect(names).toEqual(['sealed', 'masked', 'bothWays', 'unnamed']);
  expect(names.filter((name) => DOUBT_WORDS[name] === undefined)).toEqual([]);
});

const keys: Flow = {
  ...{ atS: 0, to: MASTER, port: 6_606, clues: CLUE.hello | CLUE.lone | CLUE.nameless },
  doubts: DOUBT.blunt | DOUBT.selfMade | anybodys,
};

test('a certificate that vouches for itself is held against a server only where no browser has called it', () => {
  expect(accusedOf(keys)).toEqual([DOUBTED]);
  expect(accusedOf({ ...keys, doubts: DOUBT.selfMade | anybodys })).toEqual([]);
  // Tor sends server names that were never looked up in DNS.
  const tor = {
    ...keys,
    clues: CLUE.hello | CLUE.lone,
    doubts: DOUBT.blunt | unnamed | knowsItself,
  };
  expect(accusedOf(tor)).toEqual([]);
});

const own: Flow = { atS: 0, to: MASTER, port: 28_786, clues: CLUE.unheard, doubts: unnamed };

test('whoever reports in a language of his own tells far more than he hears', () => {
  expect(accusedOf({ ...own, up: 140_000, down: 3_000 })).toEqual([DOUBTED]);
  expect(accusedOf({ ...own, up: 140_000, down: 90_000 })).toEqual([]);
  expect(accusedOf({ ...own, up: 140_000, down: 3_000, port: 21 })).toEqual([]);
  const shared = { ...own, up: 140_000, down: 3_000, doubts: unnamed | DOUBT.shares };
  expect(accusedOf(shared)).toEqual([]);
});

test('a mail with stolen passwords is told by its name, and by the question before it', () => {
  const mail = (doubts: number): Flow => ({ atS: 0, to: MASTER, port: 587, doubts });
  expect(accusedOf(mail(delivers | loot))).toEqual([]);
  expect(accusedOf(mail(delivers | loot | knowsItself))).toEqual([DOUBTED]);
});

test('who has many such partners takes part in a net of equals', () => {
  const peers = Array.from({ length: 12 }, (_, i) => ({
    ...{ ...own, atS: i, to: `203.0.113.${20 + i}`, doubts: unnamed },
  }));
  const reporting = { ...own, atS: 20, up: 140_000, down: 3_000 };
  expect(accusedOf(...peers, reporting)).toEqual([]);
  expect(accusedOf(...peers.slice(0, 3), reporting)).toEqual([DOUBTED]);
});

const load: Flow = { atS: 10, to: MASTER, port: 8_000, up: 8e6, down: 400 };

test('data are carried off where more speaks for it than their size', () => {
  const { scripted, dropPlace } = DOUBT;
  expect(accusedOf({ ...load, doubts: scripted | unnamed })).toEqual([STOLEN]);
  expect(accusedOf({ ...load, doubts: scripted })).toEqual([]);
  // A script uploads a release archive to a server that it has looked up by name.
  expect(accusedOf({ ...load, doubts: scripted | DOUBT.archive })).toEqual([]);
  expect(accusedOf({ ...load, doubts: scripted | unnamed, down: 4e6 })).toEqual([]);
  const left = { ...load, port: 443, doubts: dropPlace };
  const fetched: Flow = { atS: 0, to: '10.0.0.9', port: 445, up: 9_000, down: 7e6 };
  expect(accusedOf(left)).toEqual([]);
  expect(accusedOf(fetched, left)).toEqual([STOLEN]);
});

/** Sends datagrams to `peers` external hosts. Every `answered`th one responds, and so do those that are `alive`. */
const asked = (
  peers: number,
  answered: number,
  doubts: number = DOUBT.unheard,
  port = 16_464,
  to = (i: number) => `198.${51 + (i >> 8)}.${i & 255}.7`,
  alive = (_: number) => false,
) => {
  const flows = Array.from({ length: peers }, (_, i) => ({
    ...{ atS: 5 * i, to: to(i), port, doubts, up: 20, down: 0 },
  }));
  const batch = batchOf(flows);
  const view = recordsOf(batch.columns);
  for (let row = 0; row < peers; row += 1) {
    FLOW.set.protocol(view, row, 17);
    FLOW.set.packets(view, row, alive(row) || row % answered === 0 ? 2 : 1);
    FLOW.set.forwardPackets(view, row, 1);
  }
  return judge(batch).filter(({ reasons }) => reasons[0].feature === 'habit.swarm').length > 0;
};

test('a list of strangers of whom many have gone is asked by malware without a master', () => {
  expect(asked(60, 5)).toBe(true);
  expect(asked(30, 5)).toBe(false);
  expect(asked(60, 1)).toBe(false);
  expect(asked(60, 5, DOUBT.unheard | DOUBT.shares)).toBe(false);
  expect(asked(60, 5, DOUBT.unheard, 30_303)).toBe(false);
});

test('peers that have answered earlier in the hour do not hide such a list', () => {
  const isFound = (answered: number): boolean =>
    asked(450, answered, DOUBT.unheard, 16_464, undefined, (i) => i < 200);
  expect(isFound(5)).toBe(true);
  expect(isFound(1)).toBe(false);
});

test('a few minutes without an uplink do not make one of the peers of a busy host', () => {
  const isUp = (i: number): boolean => i < 500 || i >= 600;
  expect(asked(700, 700, DOUBT.unheard, 16_464, undefined, isUp)).toBe(false);
});

test('an IPv6 group is no stranger, and an IPv6 host is one whatever its last bytes are', () => {
  expect(asked(60, 5, DOUBT.unheard, 16_464, (i) => `ff05::1:${i}`)).toBe(false);
  expect(asked(60, 5, DOUBT.unheard, 16_464, (i) => `2001:db8:${i}::e000:1`)).toBe(true);
});

test('pings carry data away where each says something else, and gets no more than its echo', () => {
  const isStolen = (told: number, payload: number): boolean => {
    const batch = batchOf([{ atS: 0, to: MASTER }]);
    const view = recordsOf(batch.columns);
    FLOW.set.protocol(view, 0, 1);
    FLOW.set.nameBytes(view, 0, told);
    FLOW.set.payloadBytes(view, 0, payload);
    FLOW.address.source(view, 0).set(parseIp('10.0.0.20')!);
    return judge(batch).some(({ threat }) => threat === 'data_exfil');
  };
  expect(isStolen(9_000, 18_000)).toBe(true);
  expect(isStolen(900, 1_800)).toBe(false);
  expect(isStolen(9_000, 60_000)).toBe(false);
});

test('who says in clear words what he wants takes no orders', () => {
  const station = (doubts: number): Flow[] =>
    Array.from({ length: 24 }, (_, i) => ({
      ...web(doubts, CLUE.reports),
      atS: 60 * i,
    }));
  expect(accusedOf(...station(DOUBT.stated))).toEqual([]);
  expect(accusedOf(...station(0))).toContain('malware_c2 habit.blindReports');
  expect(accusedOf(...station(DOUBT.stated | masked))).toContain('malware_c2 habit.blindReports');
});

test('a game that its launcher has updated may speak its own language', () => {
  const update = { ...web(DOUBT.stated), clues: CLUE.asks | CLUE.program | CLUE.fetches };
  const game: Flow = { atS: 30, to: '203.0.113.10', port: 13_000, clues: CLUE.unheard };
  expect(accusedOf(update, game)).toEqual([]);
  // A download whose URL names an executable is an ordinary installation. Without such a name it is suspicious.
  expect(accusedOf({ ...update, doubts: 0 }, game)).toEqual([]);
  const nameless = { ...update, doubts: 0, clues: CLUE.asks | CLUE.program };
  expect(accusedOf(nameless, game)).toEqual(['malware_c2 habit.afterProgram']);
  const fetched = { ...update, doubts: DOUBT.stated | DOUBT.scripted };
  expect(accusedOf(fetched, game)).toEqual(['malware_c2 habit.afterProgram']);
});

test('within a network coded bytes are held against a false browser alone', () => {
  const inside = (doubts: number): Flow => ({
    ...web(doubts, CLUE.numbered | CLUE.reports),
    to: '10.0.0.77',
  });
  expect(accusedOf(inside(sealed | masked | pretends))).toEqual([DOUBTED]);
  expect(accusedOf(inside(sealed | masked))).toEqual([]);
});

test('servers of volunteers have names, and a program calls several of them', () => {
  const servers = (clues: number): Flow[] =>
    Array.from({ length: 4 }, (_, i) => ({
      ...{ atS: i, to: `203.0.113.${20 + i}`, port: 50_002, clues: CLUE.hello | CLUE.lone | clues },
      doubts: DOUBT.blunt | DOUBT.selfMade,
    }));
  expect(accusedOf(...servers(0))).toEqual([]);
  expect(accusedOf(...servers(CLUE.nameless))).toContain(DOUBTED);
});

test('a shell at a port of the web needs one more point', () => {
  const shell: Flow = { atS: 0, to: MASTER, port: 443, doubts: DOUBT.shell };
  expect(accusedOf(shell)).toEqual([]);
  expect(accusedOf({ ...shell, doubts: DOUBT.shell | unnamed })).toEqual([DOUBTED]);
  expect(accusedOf({ ...shell, port: 22, doubts: DOUBT.shell | unnamed })).toEqual([]);
});

test('mail to servers all over the world is the work of a bot, unless their names were asked for', () => {
  const mails = (port: number, doubts: number, count = 14): readonly string[] =>
    accusedOf(
      ...Array.from({ length: count }, (_, i) => ({
        ...{ atS: 7 * i, to: `203.${i}.0.25`, port, doubts },
      })),
    );
  expect(mails(25, unnamed)).toContain('malware_c2 habit.mailServers');
  expect(mails(25, 0)).toEqual([]);
  expect(mails(25, DOUBT.bareGreeting)).toContain('malware_c2 habit.mailServers');
  expect(mails(587, 0)).toContain('malware_c2 habit.mailServers');
  expect(mails(587, 0, 5)).toEqual([]);
  const provider = Array.from({ length: 30 }, (_, i) => ({ atS: 7 * i, to: `203.0.113.${i}` }));
  expect(accusedOf(...provider.map((one) => ({ ...one, port: 587 })))).toEqual([]);
});

test('a share on the Internet is written to by thieves, and an archive tells them where no protocol does', () => {
  const share = { ...load, port: 445 };
  expect(accusedOf({ ...share, doubts: unnamed })).toEqual([STOLEN]);
  expect(accusedOf(share)).toEqual([]);
  expect(accusedOf({ ...load, doubts: unnamed | DOUBT.archive })).toEqual([STOLEN]);
  expect(accusedOf({ ...load, doubts: unnamed })).toEqual([]);
});

test('names that get no word back carry something away; with answers they bring orders', () => {
  const threats = (down: number): readonly string[] => {
    const batch = batchOf(
      Array.from({ length: 40 }, (_, i) => ({ atS: i, to: '10.0.0.1', port: 53, up: 400, down })),
    );
    const view = recordsOf(batch.columns);
    for (let row = 0; row < 40; row += 1) {
      FLOW.set.questions(view, row, 5);
      FLOW.set.nameBytes(view, row, 300);
      FLOW.set.nameHash(view, row, row + 1);
    }
    return [...new Set(judge(batch).map(({ threat }) => threat))];
  };
  expect(threats(480)).toEqual(['data_exfil']);
  expect(threats(900)).toEqual(['malware_c2']);
});
