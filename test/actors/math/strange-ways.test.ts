/** C2 servers that hide among legitimate sites or behind resolvers, and exfiltration through services that were left open. */
import { expect, test } from 'vitest';
import { DOUBT_WORDS } from '#actors/ensemble/explain/doubt-words.ts';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { DOMAIN_LETTERS, F, FEATURE_COUNT, FLOW, floatsOf, recordsOf } from '#proto/flow-batch.ts';
import { batchOf, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
const found = (batch: ReturnType<typeof batchOf>): readonly string[] => [
  ...new Set(
    judgeHabits(settings, newHabits(settings), batch).map(
      ({ threat, reasons }) => `${threat} ${reasons[0].feature.replace('habit.', '')}`,
    ),
  ),
];
const accusedOf = (...flows: readonly Flow[]): readonly string[] => found(batchOf(flows));
const { sealed, pretends, stockName, unnamed, archive, dropPlace, tool } = DOUBT;
const REPORT = CLUE.asks | CLUE.sends | CLUE.reports;

test('words in the form of a known program are no service, wherever it stands', () => {
  const spoken = (port: number, doubts: number): readonly string[] =>
    accusedOf({ atS: 0, to: MASTER, port, clues: CLUE.unheard, doubts });
  for (const port of [443, 7_000, 28_786]) {
    expect(spoken(port, stockName)).toEqual(['malware_c2 doubts']);
    expect(spoken(port, unnamed)).toEqual([]);
  }
});

test('where the recording began too late, the server may be the first that is heard', () => {
  const late = (doubts: number, fromPort: number): readonly string[] => {
    const batch = batchOf([
      {
        atS: 0,
        from: MASTER,
        to: '10.0.0.20',
        port: 50_007,
        clues: CLUE.unheard,
        doubts,
        isLater: true,
      },
    ]);
    FLOW.set.sourcePort(recordsOf(batch.columns), 0, fromPort);
    return found(batch);
  };
  expect(late(stockName, 7_000)).toEqual(['malware_c2 doubts']);
  expect(late(stockName, 40_000)).toEqual([]);
  expect(late(0, 7_000)).toEqual([]);
});

test('within a network, too, a message with the word of a known program is none of a browser', () => {
  const inside = (doubts: number): readonly string[] =>
    accusedOf({ atS: 0, to: '10.0.0.77', port: 80, clues: CLUE.asks | CLUE.sends, doubts });
  expect(inside(sealed | pretends | stockName)).toEqual(['malware_c2 doubts']);
  expect(inside(sealed | pretends)).toEqual([]);
});

test('coded reports go to pages of many sites at which nobody has looked', () => {
  const sites = (count: number, clues: number, doubts = sealed | pretends): readonly string[] => {
    const flows = Array.from({ length: count }, (_, i) => ({
      ...{ atS: 20 * i, to: `203.0.${i}.80`, port: 80, doubts, clues },
    }));
    const batch = batchOf(flows);
    // Each flow requests a different page.
    for (let row = 0; row < count; row += 1) {
      FLOW.set.domainHead(recordsOf(batch.columns), row, row + 1);
    }
    return found(batch);
  };
  expect(sites(7, REPORT)).toEqual(['malware_c2 samePage']);
  expect(sites(5, REPORT)).toEqual([]);
  expect(sites(7, REPORT | CLUE.looks)).toEqual([]);
  expect(sites(7, REPORT, sealed)).toEqual([]);
});

const knocks = (count: number, over: Partial<Flow> = {}, apart = 1): Flow[] =>
  Array.from({ length: count }, (_, i) => ({
    ...{ atS: 5 * i, to: `${60 + (i % 50) * apart}.${i}.3.4`, port: 443, up: 1_150, down: 4_000 },
    ...{ clues: CLUE.hello, doubts: DOUBT.blunt | tool, ...over },
  }));

test('the same few words for a hundred sites, once each, hide which of them counts', () => {
  expect(accusedOf(...knocks(45))).toEqual(['malware_c2 knocks']);
  expect(accusedOf(...knocks(35))).toEqual([]);
  // Neither a browser nor a feed reader that uploads nothing is flagged.
  expect(accusedOf(...knocks(45, { doubts: 0 }))).toEqual([]);
  expect(accusedOf(...knocks(45, { up: 700 }))).toEqual([]);
  const various = knocks(45).map((one, i) => ({ ...one, up: 900 + 300 * (i % 9) }));
  expect(accusedOf(...various)).toEqual([]);
});

test('an agent that reports to its own server does not hide such a list', () => {
  const reports = (count: number): Flow[] =>
    knocks(count, { to: '198.51.100.9', up: 2_000 }).map((one, i) => ({
      ...one,
      atS: 1 + 7 * i + (i ** 2 % 6),
    }));
  const inOrder = (...flows: Flow[]): Flow[] => flows.toSorted((a, b) => a.atS - b.atS);
  expect(accusedOf(...inOrder(...reports(10), ...knocks(45)))).toEqual(['malware_c2 knocks']);
  // A program that asks each of its sites twice has no such list.
  const twice = knocks(45).flatMap((one) => [one, { ...one, atS: one.atS + 2 }]);
  expect(accusedOf(...twice)).toEqual([]);
});

test('a server tells others of the same news, and is called itself', () => {
  const called: Flow = { atS: 0.5, from: '198.51.100.9', to: '10.0.0.20', port: 443 };
  const [first, ...rest] = knocks(45);
  expect(accusedOf(first!, called, ...rest)).toEqual([]);
});

test('whoever carries something in questions over TLS never pauses longer than his clock', () => {
  const parts = (to: string, pauses: readonly number[]): readonly string[] => {
    const batch = batchOf(
      pauses.map((_, i) => ({
        atS: 120 * i,
        to,
        segments: 300,
        clues: CLUE.hello,
        isLater: i > 0,
      })),
    );
    const vectors = floatsOf(batch.vectors);
    pauses.forEach((pause, row) => {
      vectors[row * FEATURE_COUNT + F.fwd_iat_max] = pause * 1e6;
    });
    return found(batch);
  };
  const steady = [1.14, 1.15, 1.15, 1.16, 7, 1.15];
  expect(parts('1.1.1.1', steady)).toEqual(['malware_c2 steadyQuestions']);
  expect(parts('2606:4700:4700::1111', steady)).toEqual(['malware_c2 steadyQuestions']);
  expect(parts('2606:4700:10::1', steady)).toEqual([]);
  expect(parts('1.1.1.1', [9, 31, 1.2, 14, 6, 22])).toEqual([]);
  expect(parts('1.1.1.1', [9.1, 9.9, 10, 10.4, 9.3, 10.8])).toEqual([]);
  expect(parts(MASTER, steady)).toEqual([]);
});

const load: Flow = { atS: 10, to: MASTER, port: 443, up: 8e6, down: 3_000 };

test('what goes to a port of the web in no protocol is an archive, or gets no answer', () => {
  const mute = { ...load, clues: CLUE.unheard, down: 0 };
  expect(accusedOf({ ...mute, doubts: unnamed })).toEqual(['data_exfil theftDoubts']);
  expect(accusedOf(mute)).toEqual([]);
  expect(accusedOf({ ...mute, doubts: unnamed, down: 3_000 })).toEqual([]);
  expect(accusedOf({ ...load, clues: CLUE.unheard, doubts: archive })).toEqual([
    'data_exfil theftDoubts',
  ]);
  expect(accusedOf({ ...load, clues: CLUE.unheard })).toEqual([]);
  expect(accusedOf({ ...load, clues: CLUE.unheard, doubts: archive, port: 21 })).toEqual([]);
});

test('an upload that was answered at its start is still answered in its second hour', () => {
  const first = { ...load, clues: CLUE.unheard, doubts: unnamed };
  const next = { ...first, atS: 4_000, down: 0 };
  expect(accusedOf(first, { ...next, isLater: true })).toEqual([]);
  expect(accusedOf(first, next)).toEqual(['data_exfil theftDoubts']);
});

test('archives are brought to a page of a site at which nobody has looked', () => {
  const bring = { ...load, port: 80, clues: REPORT, doubts: archive | pretends };
  expect(accusedOf(bring)).toEqual(['data_exfil theftDoubts']);
  expect(accusedOf({ ...bring, doubts: archive })).toEqual([]);
  const look: Flow = {
    ...load,
    atS: 0,
    port: 80,
    up: 500,
    down: 9_000,
    clues: CLUE.asks | CLUE.looks,
  };
  expect(accusedOf(look, bring)).toEqual([]);
});

test('where loot is left in a chat, the next order is asked for by the clock', () => {
  const chat = (pauseS: number): readonly string[] => {
    const batch = batchOf([{ ...load, clues: CLUE.hello, doubts: dropPlace | tool }]);
    const vectors = floatsOf(batch.vectors);
    vectors[F.idle_mean] = pauseS * 1e6;
    vectors[F.idle_std] = 1e3;
    vectors[F.flow_duration] = 118e6;
    return found(batch);
  };
  expect(chat(5)).toEqual(['malware_c2 askedDropPlace', 'data_exfil theftDoubts']);
  expect(chat(60)).toEqual(['data_exfil theftDoubts']);
});

test('a stranger takes what is in a database or a share that stands open', () => {
  const taken = (over: Partial<Flow>): readonly string[] =>
    accusedOf({ atS: 0, from: MASTER, to: '10.0.0.31', port: 3_306, up: 900, down: 4e6, ...over });
  expect(taken({})).toEqual(['data_exfil takenBytes']);
  expect(taken({ port: 873 })).toEqual(['data_exfil takenBytes']);
  expect(taken({ port: 9_200, clues: CLUE.asks, doubts: DOUBT.stated })).toEqual([
    'data_exfil takenBytes',
  ]);
  expect(taken({ port: 443 })).toEqual([]);
  expect(taken({ down: 4e5 })).toEqual([]);
  // An external application uses the database all day.
  const work = (everyS: number): readonly string[] =>
    accusedOf(
      ...Array.from({ length: 12 }, (_, i) => ({
        ...{ atS: everyS * i, from: MASTER, to: '10.0.0.31', port: 3_306, up: 9_000, down: 3e5 },
      })),
    );
  expect(work(120)).toEqual([]);
  expect(work(20)).toEqual(['data_exfil takenBytes']);
  expect(taken({ up: 3e6 })).toEqual([]);
  // Nothing is reported for TLS, for a login with a password, for a public server, or for an internal client.
  expect(taken({ clues: CLUE.hello })).toEqual([]);
  expect(taken({ port: 873, doubts: DOUBT.stated })).toEqual([]);
  expect(taken({ to: '198.51.100.7' })).toEqual([]);
  expect(taken({ from: '10.0.0.9' })).toEqual([]);
});

/** Packs six characters of a domain into a number, as flow records store them. */
const packed = (letters: string): number =>
  [...letters.padEnd(6).slice(0, 6)].reduce(
    (number, letter) => 39 * number + DOMAIN_LETTERS.indexOf(letter) + 1,
    0,
  );

test('the longest names carry something away, also from several hosts', () => {
  const asked = (nameBytes: number, domain = ''): readonly string[] => {
    const head = packed(domain);
    const hosts = ['10.0.0.11', '10.0.0.12', '10.0.0.14', '10.0.0.15'];
    const batch = batchOf(
      Array.from({ length: 200 }, (_, i) => ({
        ...{ atS: 10 * i, from: hosts[i % 4]!, to: '10.0.0.1', port: 53, up: 130, down: 146 },
      })),
    );
    const view = recordsOf(batch.columns);
    for (let row = 0; row < 200; row += 1) {
      FLOW.set.questions(view, row, 1);
      FLOW.set.nameBytes(view, row, nameBytes);
      FLOW.set.nameHash(view, row, row + 1);
      FLOW.set.domainHead(view, row, head);
    }
    return found(batch);
  };
  expect(asked(95)).toEqual(['data_exfil nameBytes']);
  expect(asked(60)).toEqual([]);
  // Antivirus software sends such long names to look up the reputation of sites.
  expect(asked(95, 'e5.sk')).toEqual([]);
});

test('one host alone searches its files for malware, and asks the maker of its guard for each', () => {
  const searched = (domain: string): readonly string[] => {
    const batch = batchOf(
      Array.from({ length: 200 }, (_, i) => ({
        ...{ atS: 3 * i, to: '10.0.0.1', port: 53, up: 110, down: 126 },
      })),
    );
    const view = recordsOf(batch.columns);
    const [head, tail] = [packed(domain.slice(0, 6)), packed(domain.slice(6, 12))];
    for (let row = 0; row < 200; row += 1) {
      FLOW.set.questions(view, row, 1);
      FLOW.set.nameBytes(view, row, 66);
      FLOW.set.nameHash(view, row, row + 1);
      FLOW.set.domainHead(view, row, head);
      FLOW.set.domainTail(view, row, tail);
    }
    return found(batch);
  };
  expect(searched('mcafee.com')).toEqual([]);
  expect(searched('mcafee.club')).toEqual(['data_exfil nameBytes']);
});

test.for([
  [60, 0, 10_000],
  [60, 0.2, 3_000],
  [60, 1, 3_000],
  [30, 0.2, 10_000],
  [30, 1, 4_000],
] as const)(
  'names of %i characters with a share of %f in rare types are a tunnel from %i characters on',
  ([nameBytes, share, limit]) => {
    const asked = (length: number): readonly string[] => {
      const batch = batchOf(
        Array.from({ length }, (_, i) => ({ atS: i, to: '10.0.0.1', port: 53, up: 90, down: 160 })),
      );
      const view = recordsOf(batch.columns);
      for (let row = 0; row < length; row += 1) {
        FLOW.set.questions(view, row, 1);
        FLOW.set.unusualQuestions(view, row, row % 5 < 5 * share ? 1 : 0);
        FLOW.set.nameBytes(view, row, nameBytes);
        FLOW.set.nameHash(view, row, row + 1);
      }
      return found(batch);
    };
    const names = Math.ceil(limit / nameBytes);
    expect([asked(names - 1), asked(names)]).toEqual([[], ['malware_c2 nameBytes']]);
  },
);

test('orders come in answers, each under a name of its own', () => {
  const told = (names: number, down: number, unusual = 1): readonly string[] => {
    const batch = batchOf(
      Array.from({ length: 40 }, (_, i) => ({ atS: i, to: '10.0.0.1', port: 53, up: 45, down })),
    );
    const view = recordsOf(batch.columns);
    for (let row = 0; row < 40; row += 1) {
      FLOW.set.questions(view, row, 1);
      FLOW.set.unusualQuestions(view, row, unusual);
      FLOW.set.nameBytes(view, row, 14);
      FLOW.set.nameHash(view, row, (row % names) + 1);
    }
    return found(batch);
  };
  expect(told(40, 250)).toEqual(['malware_c2 answerBytes']);
  expect(told(40, 60)).toEqual([]);
  expect(told(40, 250, 0)).toEqual([]);
  // A mail server looks up a few DKIM keys.
  expect(told(4, 250)).toEqual([]);
});

test('nobody stores files by TFTP across the Internet', () => {
  const put = (to: string, doubts: number): readonly string[] => {
    const batch = batchOf([{ atS: 0, to, port: 69, up: 30, down: 0, doubts }]);
    FLOW.set.protocol(recordsOf(batch.columns), 0, 17);
    return found(batch);
  };
  expect(put(MASTER, DOUBT.delivers)).toEqual(['data_exfil putOutside']);
  expect(put(MASTER, 0)).toEqual([]);
  expect(put('10.0.0.5', DOUBT.delivers)).toEqual([]);
});

test('each of these has words', () => {
  const points = ['bare', 'blindly', 'stockForm', 'stockWord'];
  expect(points.filter((name) => DOUBT_WORDS[name] === undefined)).toEqual([]);
});
