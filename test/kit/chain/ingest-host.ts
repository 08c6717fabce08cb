/** Runs the ingest actor with a bus, a chain and a clock that the test controls. */
import { executor } from '#actors/executor/protocol.ts';
import { config } from '#actors/ingest/config.ts';
import { ingestCore } from '#actors/ingest/core.ts';
import type { SeenNonce } from '#actors/ingest/nonces.ts';
import type { Commands, NonceClaim, Self, State } from '#actors/ingest/state.ts';
import { crypto, verifyBatch } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { encodeContext } from '#proto/chain-context.ts';
import { decodeTransactions, type Transaction } from '#proto/consensus/transaction.ts';
import type { Genesis } from '#proto/genesis.ts';
import { AI_TOPICS, TOPICS } from '#proto/wire/topics.ts';
import type { Verify } from '#proto/wire/verification.ts';
import { openLayoutCopy } from '#runtime/mailbox/layout-copy.ts';
import type { Recorded } from '#runtime/recorder.ts';
import { type Asked, coreDriver, type Driver, type Hands } from '../actors/core-driver.ts';
import { GENESIS_TIME_MS, keys, testGenesis } from './chain-genesis.ts';
import type { ExecutorHost } from './executor-host.ts';
import { appendTo, type Desk, deskAt, recordsIn, type TestBus, testBus } from './test-bus.ts';

export type IngestHost = {
  readonly state: State;
  readonly bus: TestBus;
  readonly driver: Driver<Self>;
  /** Content hashes (hex) that the chain has. */
  readonly known: Set<string>;
  /** The messages sent to the replica and the executor, and the reports submitted for signing, in order. */
  readonly seen: Recorded[];
  readonly logged: Recorded[];
  readonly counters: { [name: string]: number };
  /** One line per received message and outgoing effect. */
  readonly transcript: string[];
  /** The last committed offset of a topic's only partition. */
  readonly mark: (topic: string) => number;
  /** Appends a record to a topic, lets ingest process it, and returns its offset. */
  readonly append: (topic: string, value: Uint8Array) => number;
  readonly message: (tx: Transaction) => number;
  /** The records from `offset` on come again, as after the topic was recreated. */
  readonly redeliver: (topic: string, offset: number) => void;
  readonly send: (message: Self) => void;
  /** Takes transactions for a block with the timestamp `timeMs`. */
  readonly take: (maxTransactions?: number, timeMs?: number) => readonly Transaction[];
  /** Moves the clock and fires what is due. */
  readonly advance: (ms: number) => void;
};

const contextOf = (genesis: Genesis) => {
  const { chainId, validators, producers, parameters, neverBlock, timeMs } = genesis;
  const rules = { chainId, validators, producers, parameters, neverBlock };
  return encodeContext({ ...rules, height: 0, headTimeMs: timeMs });
};

type World = Pick<IngestHost, 'known' | 'seen' | 'logged' | 'counters' | 'transcript'> & {
  readonly genesis: Genesis;
  readonly desk: Desk;
  readonly driver: () => Driver<Self>;
  readonly answers: Map<unknown, { readonly transactions: Uint8Array }>;
  readonly nonces: Map<string, SeenNonce> | undefined;
  readonly chain: ExecutorHost | undefined;
};

const layout = openLayoutCopy();

const question = (world: World, message: Asked, resume: Asked): void => {
  if (world.desk.ask(message, resume)) return;
  if (world.chain !== undefined) return world.driver().answer(resume, world.chain.ask(message));
  if (message.kind === 'state') return world.driver().answer(resume, { found: false });
  if (message.kind === 'context') {
    return world.driver().answer(resume, { bytes: contextOf(world.genesis) });
  }
  const ids = (layout.message(executor, message) as Asked).ids as readonly Uint8Array[];
  world.driver().answer(resume, { known: ids.map((id) => world.known.has(hex(id))) });
};

/** Imitates Redis: the first claim of a nonce is stored, and is returned to later claimants. */
const shared = ({ nonces }: World, claim: NonceClaim | null): SeenNonce | null => {
  if (claim === null || nonces === undefined) return null;
  const seen = nonces.get(claim.key);
  if (seen === undefined) nonces.set(claim.key, claim);
  return seen ?? null;
};

const command = (world: World, name: string, argument: unknown): void => {
  if (name === 'open') {
    world.driver().deliver({ kind: 'opened', publicKey: keys.v1.publicKey });
  }
  if (name === 'verify') {
    const { batch, claims, nonces = [] } = argument as Commands['verify'];
    const sightings = nonces.map(({ claim }) => shared(world, claim));
    const results = verifyBatch(claims);
    world.driver().deliver({ kind: 'verifiedBatch', batch, results, sightings });
  }
  if (name === 'sign') {
    for (const report of (argument as Commands['sign']).reports) {
      world.seen.push({ effect: 'report', ...report });
    }
  }
};

const handsOf = (world: World): Hands => ({
  ask: (message, resume) => question(world, message, resume),
  io: (name, argument) => command(world, name, argument),
  tell: (to, message) => {
    if (message.kind !== 'commit') world.seen.push({ effect: 'tell', to, message });
    else world.desk.marks.set(String(message.topic), (message.positions as number[])[0] ?? 0);
  },
  log: (effect) => world.logged.push(effect),
  trace: (line) => world.transcript.push(line),
  reply: (to, answer) => world.answers.set(to, answer as { transactions: Uint8Array }),
  emit: (name, value) => {
    world.counters[name] = (world.counters[name] ?? 0) + value;
  },
});

const taken = (world: World, maxTransactions: number, timeMs: number): readonly Transaction[] => {
  const replyTo = { from: 0, ask: world.answers.size, incarnation: 0, kind: 0 };
  world.driver().send({ kind: 'take', maxTransactions, maxBytes: 8 << 20, timeMs, replyTo });
  const txs = decodeTransactions(world.answers.get(replyTo)?.transactions ?? new Uint8Array(0));
  if (!txs.ok) throw new Error(txs.error);
  return txs.value;
};

export const ingestHost = (
  settings: Partial<ReturnType<typeof config.parse>> = {},
  genesis: Genesis = testGenesis(),
  verify?: Verify,
  /** A nonce store shared by several hosts of one validator. */
  nonces?: Map<string, SeenNonce>,
  /** A real executor that answers the questions about the chain, instead of `known`. */
  chain?: ExecutorHost,
): IngestHost => {
  const core = ingestCore(crypto, verify);
  const state = core.init(config.parse({ name: 'v1', key: 'v1.pem', ...settings }));
  const bus = testBus();
  const desk = deskAt(bus, () => driver);
  const world: World = {
    genesis,
    desk,
    driver: () => driver,
    known: new Set(),
    seen: [],
    logged: [],
    counters: {},
    transcript: [],
    answers: new Map(),
    nonces,
    chain,
  };
  const driver: Driver<Self> = coreDriver(core, state, handsOf(world), GENESIS_TIME_MS + 1000);
  driver.settle();
  const append = (topic: string, value: Uint8Array): number => {
    const record = { key: 'k', value, headers: {}, timestampMs: driver.nowMs };
    const offset = appendTo(bus, topic, record);
    desk.serve();
    driver.settle();
    return offset;
  };
  return {
    ...world,
    state,
    bus,
    driver,
    mark: (topic) => desk.marks.get(topic) ?? 0,
    append,
    message: (tx) => {
      if (tx.kind === 'misbehaviour') throw new Error('no topic carries misbehaviour');
      return append(AI_TOPICS[tx.kind], tx.bytes);
    },
    redeliver: (topic, offset) => {
      desk.rewind(topic, offset);
      driver.settle();
    },
    send: driver.send,
    take: (maxTransactions = 1000, timeMs = 0) => taken(world, maxTransactions, timeMs),
    advance: driver.advance,
  };
};

/** Lists the dead letters as `<error code>@<source offset>`. */
export const letters = (host: IngestHost): readonly string[] =>
  recordsIn(host.bus, TOPICS.dlq).map(
    ({ headers }) => `${headers['error-code']}@${headers['source-offset']}`,
  );
