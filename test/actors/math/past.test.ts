/** A host's earlier behaviour is weighed together with its current flows. */
import { expect, test } from 'vitest';
import { DOUBT_WORDS } from '#actors/ensemble/explain/doubt-words.ts';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { FLOW, HANDSHAKES, recordsOf } from '#proto/flow-batch.ts';
import { batchOf, calls, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
const judge = (batch: ReturnType<typeof batchOf>) =>
  judgeHabits(settings, newHabits(settings), batch);
const found = (batch: ReturnType<typeof batchOf>): readonly string[] => [
  ...new Set(judge(batch).map(({ threat, reasons }) => `${threat} ${reasons[0].feature}`)),
];
const accusedOf = (...flows: readonly Flow[]): readonly string[] => found(batchOf(flows));
const DOUBTED = 'malware_c2 habit.doubts';
const STOLEN = 'data_exfil habit.theftDoubts';
const { unnamed, tool, dropPlace, anybodys, sealed, pretends, knowsItself } = DOUBT;

const keys: Flow = {
  ...{ atS: 60, to: MASTER, port: 443, doubts: DOUBT.blunt | unnamed },
  clues: CLUE.hello | CLUE.lone | CLUE.nameless,
};

/** Repeats the flow `count` times at a fixed interval. */
const again = (flow: Flow, count: number, everyS: number): Flow[] =>
  Array.from({ length: count }, (_, i) => ({ ...flow, atS: flow.atS + i * everyS }));

test('a list of masters of whom most are gone is tried by number', () => {
  const tried = (count: number, doubts: number): readonly string[] => {
    const inVain = Array.from(
      { length: count },
      (_, i): Flow => ({
        ...{ atS: i, to: `198.51.${i}.7`, port: 2_222, up: 0, down: 0, doubts },
      }),
    );
    const batch = batchOf([...inVain, ...again(keys, 8, 61)]);
    const view = recordsOf(batch.columns);
    for (let row = 0; row < count; row += 1) {
      FLOW.set.packets(view, row, 5);
      FLOW.set.handshake(view, row, HANDSHAKES.indexOf('syn'));
    }
    return judge(batch)
      .flatMap(({ reasons }) => reasons.map(({ feature }) => feature))
      .filter((feature) => feature === 'habit.doubt.found');
  };
  expect(tried(3, unnamed)).not.toEqual([]);
  expect(tried(1, unnamed)).toEqual([]);
  // Failed connections to addresses that came from DNS do not suggest a built-in list of C2 servers.
  expect(tried(3, 0)).toEqual([]);
});

/** Returns the findings for failed connections at these seconds, plus two flows to MASTER in an unknown protocol. */
const foundAfter = (...triedS: readonly number[]): readonly string[] => {
  const met: Flow = {
    ...{ atS: 10, to: MASTER, port: 28_786, clues: CLUE.unheard, doubts: unnamed },
  };
  const inVain = triedS.map(
    (atS): Flow => ({
      ...{ atS, to: `198.51.${atS}.7`, port: 28_786, up: 0, down: 0, doubts: unnamed },
    }),
  );
  const batch = batchOf([...inVain, ...again(met, 2, 90)]);
  const view = recordsOf(batch.columns);
  for (let row = 0; row < triedS.length; row += 1) {
    FLOW.set.packets(view, row, 5);
    FLOW.set.handshake(view, row, HANDSHAKES.indexOf('syn'));
  }
  return found(batch);
};

test('whoever has found his master tries no others, as nodes of a net do', () => {
  expect(foundAfter(1, 2, 3)).toEqual([DOUBTED]);
  expect(foundAfter(1, 2, 3, 20, 30, 40)).toEqual([]);
});

test('a false browser that only brings coded bytes, and by the clock, reports to somebody', () => {
  const report: Flow = {
    ...{ atS: 0, to: MASTER, port: 80, clues: CLUE.asks | CLUE.sends },
    doubts: sealed | pretends | DOUBT.anyBytes,
  };
  const looked = { ...report, atS: 30, clues: CLUE.asks | CLUE.looks, doubts: pretends };
  expect(accusedOf(...again(report, 8, 70))).toEqual([DOUBTED]);
  expect(accusedOf(...again(report, 7, 70))).toEqual([]);
  expect(accusedOf(looked, ...again(report, 8, 70))).toEqual([]);
  expect(accusedOf(...again({ ...report, doubts: sealed | pretends }, 8, 70))).toEqual([]);
});

test('a certificate that nobody vouches for is held against the one who is met after a program was fetched', () => {
  const program: Flow = {
    ...{ atS: 0, to: '203.0.113.77', port: 80, doubts: DOUBT.scripted | DOUBT.stated },
    clues: CLUE.asks | CLUE.program,
  };
  const met = { ...keys, doubts: keys.doubts! | DOUBT.selfMade };
  expect(accusedOf(met)).toEqual([]);
  expect(accusedOf(program, met)).toEqual([DOUBTED]);
  expect(accusedOf(program, { ...met, atS: 2_000 })).toEqual([]);
});

test('whoever asks where he is, and mails again and again, reads some mail where he is a person', () => {
  const mail: Flow = { atS: 10, to: MASTER, port: 587, clues: CLUE.hello, doubts: knowsItself };
  const next = { ...mail, atS: 600, doubts: 0 };
  expect(accusedOf(mail, next)).toEqual([DOUBTED]);
  expect(accusedOf(mail)).toEqual([]);
  expect(accusedOf({ ...mail, doubts: 0 }, next)).toEqual([]);
  expect(accusedOf({ atS: 0, to: '203.0.113.7', port: 993 }, mail, next)).toEqual([]);
});

test('many web servers without names that answer in bytes are no net of equals', () => {
  const servers = (doubts: number): readonly string[] =>
    accusedOf(
      ...Array.from({ length: 12 }, (_, i) => ({
        ...{ atS: 40 * i, to: `203.0.${i}.80`, port: 80, clues: CLUE.asks | CLUE.looks },
        doubts: doubts | pretends | unnamed,
      })),
    );
  expect(servers(DOUBT.masked)).toEqual([DOUBTED]);
  expect(servers(0)).toEqual([]);
});

test('coins are mined by programs, and looked at in a browser', () => {
  const pool: Flow = { atS: 0, to: MASTER, port: 443, clues: CLUE.hello, doubts: DOUBT.mine };
  expect(accusedOf({ ...pool, doubts: DOUBT.mine | tool })).toEqual([DOUBTED]);
  expect(accusedOf({ ...pool, port: 3_333 })).toEqual([DOUBTED]);
  expect(accusedOf(pool)).toEqual([]);
});

test('coded bytes for the same page of many servers hide which of them counts', () => {
  const sites = (count: number, doubts: number): Flow[] =>
    Array.from({ length: count }, (_, i) => ({
      ...{ atS: 9 * i, to: `203.0.${i}.80`, port: 80, doubts, clues: CLUE.asks | CLUE.sends },
    }));
  expect(accusedOf(...sites(9, sealed))).toContain('malware_c2 habit.samePage');
  expect(accusedOf(...sites(9, 0))).toEqual([]);
  expect(accusedOf(...sites(6, sealed))).toEqual([]);
});

test('fewer regular calls are enough where what is said is coded', () => {
  const asking = (count: number, doubts: number): readonly string[] =>
    accusedOf(...calls(count, 60, { port: 80, clues: CLUE.asks | CLUE.looks, doubts }));
  expect(asking(14, sealed)).toEqual(['malware_c2 habit.calls']);
  expect(asking(14, pretends)).toEqual([]);
  expect(asking(10, sealed)).toEqual([]);
});

test('a stranger without a protocol at a port of the web has a name that anybody gets', () => {
  const raw = (doubts: number): Flow[] =>
    calls(8, 60, { port: 443, clues: CLUE.unheard, doubts, up: 500, down: 9_000 });
  expect(accusedOf(...raw(anybodys))).toContain(DOUBTED);
  expect(accusedOf(...raw(unnamed))).not.toContain(DOUBTED);
});

test('within a network a false browser that brings coded bytes to a made-up address is led', () => {
  const inside = (clues: number): Flow => ({
    ...{ atS: 0, to: '10.0.0.77', port: 8_080, doubts: sealed | pretends | DOUBT.misplaced },
    clues: CLUE.asks | CLUE.sends | CLUE.numbered | clues,
  });
  expect(accusedOf(inside(CLUE.madeUp))).toEqual([DOUBTED]);
  expect(accusedOf(inside(0))).toEqual([]);
});

test('who knows a name that anybody gets, and does not say it, has something to hide', () => {
  const call: Flow = { ...keys, port: 2_404, clues: CLUE.hello | CLUE.nameless };
  const meet = (over: Partial<Flow>): readonly string[] =>
    accusedOf({ ...call, doubts: tool | anybodys, ...over });
  expect(meet({})).toEqual([DOUBTED]);
  expect(meet({ port: 443 })).toEqual([]);
  expect(meet({ clues: CLUE.hello })).toEqual([]);
  expect(meet({ doubts: tool })).toEqual([]);
});

test('where only one side was recorded, its words are judged, and no sizes', () => {
  const half = (clues: number, up: number): readonly string[] => {
    const batch = batchOf([
      { atS: 0, to: MASTER, port: 7_974, clues, up, down: 0, doubts: unnamed },
    ]);
    const view = recordsOf(batch.columns);
    FLOW.set.forwardPackets(view, 0, FLOW.get.packets(view, 0));
    FLOW.set.handshake(view, 0, HANDSHAKES.indexOf('syn'));
    return found(batch);
  };
  expect(half(CLUE.asks | CLUE.tells, 400)).toEqual(['malware_c2 habit.toldMachine']);
  expect(half(CLUE.asks, 9e6)).toEqual([]);
  expect(half(0, 400)).toEqual([]);
});

const load: Flow = { atS: 10, to: MASTER, port: 443, up: 8e6, down: 3_000, clues: CLUE.hello };

test('what is left where anybody may leave files is stolen where no browser left it', () => {
  expect(accusedOf({ ...load, doubts: dropPlace | tool })).toEqual([STOLEN]);
  expect(accusedOf({ ...load, doubts: dropPlace | anybodys })).toEqual([STOLEN]);
  expect(accusedOf({ ...load, doubts: dropPlace })).toEqual([]);
  expect(accusedOf({ ...load, doubts: tool })).toEqual([]);
  // A truncated ClientHello does not show whether the client is a browser. An earlier visit to the site then excuses the upload.
  const half = { ...load, doubts: dropPlace | DOUBT.halfHello };
  expect(accusedOf(half)).toEqual([STOLEN]);
  expect(accusedOf({ ...half, atS: 0, up: 900, down: 9e5 }, half)).toEqual([]);
  // Uploads to a paste site are small, and each uses its own connection.
  const texts = again({ ...load, up: 40_000, down: 5_000, doubts: dropPlace | tool }, 12, 31);
  expect(accusedOf(...texts)).toContain(STOLEN);
  expect(accusedOf(...texts.slice(0, 3))).toEqual([]);
});

test('what was read from a share leaves at once', () => {
  const read: Flow = { atS: 0, to: '10.0.0.9', port: 445, up: 9_000, down: 7e6 };
  const shell: Flow = { ...load, port: 22, clues: 0, doubts: DOUBT.shell };
  expect(accusedOf(read, shell)).toEqual([STOLEN]);
  expect(accusedOf(shell)).toEqual([]);
  expect(accusedOf({ ...read, down: 2e6 }, shell)).toEqual([]);
  expect(accusedOf(read, { ...load, doubts: tool })).toEqual([STOLEN]);
  // A person sends a file to a customer.
  expect(accusedOf(read, load)).toEqual([]);
  // FTP sends the file over a separate data connection to a high port.
  const file: Flow = { ...load, port: 36_240, clues: CLUE.unheard };
  expect(accusedOf(read, file)).toEqual([STOLEN]);
});

test('data leave in questions, and in mails to oneself', () => {
  const asked: Flow = { ...load, port: 80, up: 6e5, down: 8e4, clues: CLUE.asks | CLUE.looks };
  const { tellsByAsking, toItself, archive } = DOUBT;
  expect(accusedOf({ ...asked, doubts: tellsByAsking | unnamed })).toEqual([STOLEN]);
  expect(accusedOf({ ...asked, doubts: tellsByAsking })).toEqual([]);
  expect(accusedOf({ ...asked, doubts: unnamed })).toEqual([]);
  const mail = { ...load, port: 587, clues: CLUE.hello };
  expect(accusedOf({ ...mail, doubts: toItself | archive })).toEqual([STOLEN]);
  expect(accusedOf({ ...mail, doubts: archive })).toEqual([]);
});

test('files are put on a server without a name, or on a drive that is somewhere else', () => {
  const { puts, drive, stated, scripted, archive } = DOUBT;
  const put: Flow = { ...load, port: 80, clues: CLUE.asks | CLUE.looks | CLUE.numbered };
  expect(accusedOf({ ...put, doubts: puts })).toEqual([STOLEN]);
  expect(accusedOf({ ...put, doubts: 0 })).toEqual([]);
  expect(accusedOf({ ...put, doubts: puts | stated })).toEqual([]);
  const named = { ...put, clues: CLUE.asks | CLUE.looks };
  expect(accusedOf({ ...named, doubts: puts | drive | scripted | archive })).toEqual([STOLEN]);
  expect(accusedOf({ ...named, doubts: puts | drive | scripted })).toEqual([]);
  expect(accusedOf({ ...named, doubts: puts | scripted | archive })).toEqual([]);
});

test('each point that is weighed has words', () => {
  const words = ['found', 'afterProgram', 'onlyWrites', 'mine', 'hidden', 'madeUp', 'stockName'];
  const ways = ['byTool', 'inQuestions', 'passedOn', 'throughShell', 'toItself', 'numbersMachine'];
  const brought = ['onlyBrings', 'putByNumber'];
  expect([...words, ...ways, ...brought].filter((name) => DOUBT_WORDS[name] === undefined)).toEqual(
    [],
  );
});
