/** Runs one validator's dispatch actor with a real chain store and a bus that the test controls. */
import { config, type DispatchConfig } from '#actors/dispatch/config.ts';
import { dispatchCore } from '#actors/dispatch/core.ts';
import { io } from '#actors/dispatch/io.ts';
import type { Commands, Self, State } from '#actors/dispatch/state.ts';
import { crypto } from '#native/crypto.ts';
import type { Crypto } from '#proto/crypto.ts';
import type { IoAdapter } from '#runtime/actor.ts';
import { type Asked, coreDriver, type Driver, drained, type Hands } from '../actors/core-driver.ts';
import { testGenesis } from './chain-genesis.ts';
import { type ExecutorHost, portOf } from './executor-host.ts';
import { type Desk, deskAt, type TestBus } from './test-bus.ts';

export type DispatchHost = {
  readonly state: State;
  /** One line per received message and outgoing effect. */
  readonly transcript: string[];
  /** Polls the chain and the bus again, and processes everything pending without advancing the clock. */
  readonly work: () => void;
  readonly advance: (ms: number) => void;
  /** Advances while the executor answers no question about its state. Those whose deadline passes meanwhile time out. */
  readonly stall: (ms: number) => void;
  readonly close: () => void;
};

type Read = { readonly message: Asked; readonly resume: Asked };
type Stalled = Read & { readonly dueMs: number };
type World = {
  readonly chain: ExecutorHost;
  readonly desk: Desk;
  readonly adapter: IoAdapter<Commands>;
  readonly driver: () => Driver<Self>;
  readonly transcript: string[];
  /** The pending long poll for new blocks. */
  read: Read | undefined;
  stalled: Stalled[] | undefined;
};

const run = ({ adapter }: World, name: string, argument: unknown): void => {
  const command = adapter.commands[name as keyof Commands] as (argument: unknown) => void;
  command(argument);
};

const question = (world: World, message: Asked, resume: Asked): void => {
  if (world.desk.ask(message, resume)) return;
  const height = Number(world.chain.ask({ kind: 'head' })?.height);
  if (message.kind === 'read' && Number(message.fromHeight) > height) {
    world.read = { message, resume };
  } else world.driver().answer(resume, world.chain.ask(message));
};

const handsOf = (world: World): Hands => ({
  ask: (message, resume, deadlineMs = 1000) => {
    if (message.kind !== 'state' || world.stalled === undefined) question(world, message, resume);
    else world.stalled.push({ message, resume, dueMs: world.driver().nowMs + deadlineMs });
  },
  io: (name, argument) => run(world, name, argument),
  trace: (line) => world.transcript.push(line),
});

const STALL_STEP_MS = 100;

const stall = (world: World, ms: number, work: () => void): void => {
  const driver = world.driver();
  world.stalled = [];
  for (let leftMs = ms; leftMs > 0; leftMs -= STALL_STEP_MS) {
    work();
    driver.advance(STALL_STEP_MS, work);
    const late: Stalled[] = world.stalled.filter(({ dueMs }) => dueMs <= driver.nowMs);
    world.stalled = world.stalled.filter((one) => !late.includes(one));
    for (const { resume } of late) {
      driver.deliver({ ...resume, result: { ok: false, error: 'timeout' } } as unknown as Self);
    }
  }
  for (const { message, resume } of world.stalled) question(world, message, resume);
  world.stalled = undefined;
  work();
};

/** `keyFile` is the absolute path of the validator's key. Dispatch verifies with `signatures`. */
export const dispatchHost = async (
  name: string,
  keyFile: string,
  dataDir: string,
  chain: ExecutorHost,
  bus: TestBus,
  startMs: number,
  signatures: Crypto = crypto,
  over: Partial<DispatchConfig> = {},
): Promise<DispatchHost> => {
  const inbox: Self[] = [];
  const settings = config.parse({ name, key: keyFile, ...over });
  const adapter = await io(settings, portOf(dataDir, testGenesis(), inbox));
  const core = dispatchCore(signatures);
  const state = core.init(settings);
  const desk = deskAt(bus, () => driver);
  const transcript: string[] = [];
  const world: World = {
    chain,
    desk,
    adapter,
    transcript,
    driver: () => driver,
    read: undefined,
    stalled: undefined,
  };
  const driver: Driver<Self> = coreDriver(core, state, handsOf(world), startMs);
  const work = (): void => {
    desk.serve();
    const { read } = world;
    world.read = undefined;
    if (read !== undefined) question(world, read.message, read.resume);
    do {
      driver.settle();
      for (const message of inbox.splice(0)) driver.deliver(message);
      driver.settle();
    } while (inbox.length > 0);
  };
  work();
  return {
    state,
    transcript,
    work,
    advance: (ms) => driver.advance(ms, work),
    stall: (ms) => stall(world, ms, work),
    close: () => {
      for (const one of drained(core, state, driver.nowMs)) {
        if (one.effect === 'io') run(world, String(one.command), one.argument);
      }
      void adapter.close?.();
    },
  };
};
