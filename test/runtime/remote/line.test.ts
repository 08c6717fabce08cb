/** The two ends of a `Line` between nodes, without threads or a network. */
import { expect, onTestFinished, test } from 'vitest';
import type { Declaration } from '#native/lanes/fields.ts';
import { list, optional, str, struct, u32 } from '#runtime/actor.ts';
import { Line } from '#runtime/remote/line.ts';
import type { Stage } from '#runtime/remote/stage.ts';
import { costOf, type Item, plainItem } from '#runtime/remote/wire.ts';

const MIB = 1 << 20;
type Own = { readonly message: { readonly item: Item; readonly to: number } };
type Node = {
  readonly line: Line;
  /** Frames as they arrive, oldest first. */
  readonly inbox: Uint8Array[];
  /** The messages that are queued for its stand-ins. */
  readonly said: Own['message'][];
  readonly log: string[];
  /** Actors to which nothing may be sent now. */
  readonly ignored: Set<unknown>;
};

const [SENDER, SCORER] = [0, 1];
const PATHS = ['sender', 'scorer'];

/** `own` is the actor that runs on this node. Each node knows both actors, with the message layouts of its own release. */
const node = (name: string, own: number, scorer: Declaration, other: () => Node): Node => {
  const inbox: Uint8Array[] = [];
  const [said, log, ignored] = [[] as Own['message'][], [] as string[], new Set<unknown>()];
  const declarations = [{}, scorer];
  const mailbox = {
    own: (one: Own) => said.push(one.message),
    watches: { add: () => {} },
    held: { abandon: () => {} },
    local: { length: 0 },
  };
  const stage = {
    actors: () =>
      PATHS.map((path, k) => (k === own ? { path, declaration: declarations[k] } : { path })),
    indexOf: (path: string) => PATHS.indexOf(path),
    standInsOf: () => [1 - own],
    self: () => undefined,
    programOf: () => -1,
    residents: () => [own],
    incarnation: () => 0,
    isUp: () => true,
    balanced: () => [],
    pathOf: (index: number) => PATHS[index],
    declarationOf: (index: number) => declarations[index],
    actorOf: () => ({}),
    rise: () => mailbox,
    fall: () => {},
    pauses: { cutShort: () => {} },
    ignore: (one: unknown) => ignored.add(one),
    listen: (one: unknown) => ignored.delete(one),
    miss: () => {},
    log: (_: string, text: string) => log.push(text),
  };
  const write = (frame: Uint8Array): void => void other().inbox.push(frame.slice());
  const line = new Line(name, stage as unknown as Stage, write, () => {});
  // A connected line that is short of credit keeps setting a timer, which would outlive this file.
  onTestFinished(() => line.connected(false));
  return { line, inbox, said, log, ignored };
};

/** Exchanges frames until neither node has any left, and returns their number. */
const settle = async (nodes: readonly Node[]): Promise<number> => {
  let frames = 0;
  for (;;) {
    await new Promise((resolve) => setImmediate(resolve));
    const next = nodes.find(({ inbox }) => inbox.length > 0);
    if (next === undefined) return frames;
    frames++;
    next.line.receive(next.inbox.shift()!);
  }
};

const pair = (ours: Declaration, theirs: Declaration): readonly [Node, Node] => {
  const home: Node = node('away', SENDER, ours, () => away);
  const away: Node = node('home', SCORER, theirs, () => home);
  for (const { line } of [home, away]) line.connected(true);
  return [home, away];
};

const row = { id: u32, tags: list(struct({ name: str })) };
const more = { id: u32, tags: list(struct({ name: str, hint: optional(str) })) };

test('nodes of one release know each other by fingerprints, and exchange no layouts', async () => {
  const nodes = pair({ score: row }, { score: row });
  const hellos = nodes.map(({ inbox }) => Buffer.from(inbox[0]!).toString());
  for (const hello of hellos) {
    expect(hello).toMatch(/"fingerprint":"[0-9a-f]{16}"/);
    expect(hello).not.toContain('tags');
  }
  const alike = await settle(nodes);
  expect(nodes.map(({ log }) => log)).toEqual([['away is reached'], ['home is reached']]);
  expect(alike).toBeLessThan(await settle(pair({ score: row }, { score: more })));
});

test('another release is understood where it has added optional fields, or refused by name', async () => {
  const newer = pair({ score: row }, { score: more });
  await settle(newer);
  expect(newer[0].log).toEqual(['away is reached']);
  expect(newer[0].line.declarationOf(SCORER).score).toHaveProperty('tags.item.fields.hint');
  const other = pair({ score: row }, { score: { ...row, id: str } });
  await settle(other);
  expect(other[0].log).toEqual([
    'scorer on away runs an incompatible release: score.id differs',
    'away is reached',
  ]);
});

/** Sends tells until the credit is used up, as the thread of a stand-in does. */
const flood = async (nodes: readonly [Node, Node], bytes: number): Promise<number> => {
  const [home] = nodes;
  const item = plainItem('tell', SENDER, { to: SCORER, body: new Uint8Array(bytes) });
  let sent = 0;
  while (home.ignored.size === 0) {
    home.line.send(item, costOf(item));
    sent++;
  }
  await settle(nodes);
  return sent;
};

test.each([0, 1000, 3 * MIB])(
  'of a flood of messages of %d bytes no more than a mebibyte and one message waits for an actor',
  async (bytes) => {
    const nodes = pair({ score: row }, { score: row });
    await settle(nodes);
    const [home, away] = nodes;
    const sent = await flood(nodes, bytes);
    expect(away.said).toHaveLength(sent);
    const cost = costOf(away.said[0]!.item);
    expect(cost).toBeGreaterThan(bytes);
    expect((sent - 1) * cost).toBeLessThanOrEqual(MIB);
    // Sending resumes when the receiver has taken the messages.
    for (const { item, to } of away.said.splice(0)) away.line.taken(to, item);
    expect(await settle(nodes)).toBeLessThanOrEqual(8);
    expect(home.ignored.size).toBe(0);
    expect(await flood(nodes, bytes)).toBeGreaterThanOrEqual(Math.ceil((sent * 7) / 8));
  },
);

test('who does not keep to that loses the connection', async () => {
  const nodes = pair({ score: row }, { score: row });
  await settle(nodes);
  const [home, away] = nodes;
  const item = plainItem('tell', SENDER, { to: SCORER, body: new Uint8Array(MIB) });
  home.line.send(item);
  await settle(nodes);
  home.line.send(item);
  await expect(settle(nodes)).rejects.toThrow('more than 1048576 bytes wait for one actor');
  expect(away.said).toHaveLength(1);
  expect(away.log.at(-1)).toBe(
    'home has violated the protocol, and its connection is closed: more than 1048576 bytes wait for one actor',
  );
});

test.for(['records', 'ask', 'deliver'] as const)(
  'an item of the kind %s counts against the same grant',
  async (what) => {
    const nodes = pair({ score: row }, { score: row });
    await settle(nodes);
    const [home] = nodes;
    const body = new Uint8Array(MIB);
    home.line.send(plainItem('tell', SENDER, { to: SCORER, body }));
    await settle(nodes);
    home.line.send(plainItem(what, SENDER, { to: SCORER, body }));
    await expect(settle(nodes)).rejects.toThrow('bytes wait for one actor');
  },
);

test('a message that cannot be read ends the session, and the next frame the connection', async () => {
  const nodes = pair({ score: row }, { score: row });
  await settle(nodes);
  const [home, away] = nodes;
  away.line.refuse(new RangeError('it ends too early'));
  await settle(nodes);
  expect(away.log.slice(-2)).toEqual([
    'home has violated the protocol, and its connection is closed: it ends too early',
    'home is unreachable',
  ]);
  const item = plainItem('tell', SENDER, { to: SCORER });
  home.line.send(item);
  await expect(settle(nodes)).rejects.toThrow('an earlier message could not be read');
  expect(away.said).toEqual([]);
  // The network reports a reconnection in this way.
  for (const isConnected of [false, true]) home.line.connected(isConnected);
  await settle(nodes);
  home.line.send(item);
  await settle(nodes);
  expect(away.said).toHaveLength(1);
});

test('a node speaks for its own actors only', async () => {
  const nodes = pair({ score: row }, { score: row });
  await settle(nodes);
  const [home, away] = nodes;
  away.line.send(plainItem('tell', SCORER, { to: SENDER }));
  away.line.send(plainItem('tell', SENDER, { to: SENDER }));
  await settle(nodes);
  expect(home.said.map(({ item }) => item.from)).toEqual([SCORER]);
});

test('a session outlasts the 32 bits in which its frames are numbered', async () => {
  const nodes = pair({ score: row }, { score: row });
  await settle(nodes);
  const [home, away] = nodes;
  Object.assign(home.line.outbox, { written: 2 ** 32 - 2 });
  Object.assign(away.line, { read: 2 ** 32 - 2 });
  for (let k = 0; k < 4; k++) {
    home.line.send(plainItem('tell', SENDER, { to: SCORER }));
    await settle(nodes);
  }
  expect(away.said).toHaveLength(4);
});

test('a release that knows no references gets the addresses of children as plain paths', async () => {
  const [home, away] = pair({}, {});
  const receive = home.line.receive.bind(home.line);
  home.line.receive = (frame) =>
    receive(
      frame[0] === 0
        ? Buffer.from(`${Buffer.from(frame)}`.replace('"knowsReferences":true,', ''))
        : frame,
    );
  await settle([home, away]);
  const [path, reference] = [['path'], ['reference']];
  for (const { line } of [home, away])
    Object.assign(line.stage, { addresses: { exported: () => reference } });
  expect([home, away].map(({ line }) => line.exported(struct({}), path))).toEqual([
    path,
    reference,
  ]);
});
