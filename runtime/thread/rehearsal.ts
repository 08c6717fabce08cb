/**
 * Warms up a spare thread by running small actors on it before it is needed. V8 compiles a function at its first call, and no cache
 * keeps that, so a thread that has rehearsed takes over in half the time.
 */
import { MessageChannel } from 'node:worker_threads';
import { expose, wrap } from 'comlink';
import { monotonicMs } from '#native/clock.ts';
import { custodyBytes } from '#native/custody.ts';
import { handsBytes } from '#native/lanes/hand.ts';
import { Lane } from '#native/lanes/lane.ts';
import { laneBytes } from '#native/lanes/lane-memory.ts';
import { compile } from '#native/lanes/layout.ts';
import { openRegister, registerBytes } from '#native/lanes/register.ts';
import { createArena } from '#native/lanes/slab.ts';
import { openWakers, wakersBytes } from '#native/lanes/wakers.ts';
import { unreachable } from '#proto/result.ts';
import { address, type Core, defineActor, type MessagesTo, str, u32 } from '../actor.ts';
import { endpoint } from '../control/endpoint.ts';
import { openAskBytes } from '../mailbox/asks.ts';
import { OutEnvelope } from '../mailbox/envelope.ts';
import { metricsBytes } from '../metrics/metrics.ts';
import { ATTEMPTS_DEFAULT, FLIGHT_MESSAGES } from '../spec.ts';
import type { Link, Remote, ThreadControl, ThreadEvent, ThreadSetup } from '../system/thread.ts';
import { ringBytes } from '../trace/ring.ts';
import { controlBytes } from '../trace/sight.ts';
import { withDeadline } from './port.ts';
import { Residence } from './residence.ts';

/** The indices of the actor on the thread and of its simulated sender. */
const PLAYER = 0;
const PROMPTER = 1;
const NAMES = ['player', 'prompter'] as const;
const LANE_WORDS = 1 << 10;
/** Enough incarnations for V8 to recompile their code with optimisation. */
const LIVES = 10;
const LINES_A_LIFE = 8;
/** A generous limit: a rehearsal takes a fraction of a second. */
const DEADLINE_MS = 30_000;

const player = address('player', { line: { n: u32, text: str }, fall: {} });

const core: Core<object, { lines: number }, MessagesTo<typeof player>> = {
  init: () => ({ lines: 0 }),
  step(state, message, fx) {
    switch (message.kind) {
      case 'line':
        state.lines++;
        fx.signal({ kind: 'fact', name: message.text, value: String(state.lines) });
        return;
      case 'fall':
        throw new Error('the fall that is rehearsed');
      default:
        return unreachable(message);
    }
  },
};

export default defineActor({ self: player, core, sends: [] });

const setupOf = (): ThreadSetup => ({
  thread: PLAYER,
  seed: [1, 2, 3, 4],
  cores: 1,
  spinUs: 0,
  wakers: new SharedArrayBuffer(wakersBytes(NAMES.length)),
  register: new SharedArrayBuffer(registerBytes(NAMES.length)),
  hands: new SharedArrayBuffer(handsBytes(NAMES.length)),
  loads: new SharedArrayBuffer(4 * NAMES.length),
  custody: new SharedArrayBuffer(custodyBytes(NAMES.length)),
  openAsks: new SharedArrayBuffer(openAskBytes(NAMES.length)),
  arena: createArena(1, 8, NAMES.length),
  sight: {
    control: new SharedArrayBuffer(controlBytes()),
    ring: new SharedArrayBuffer(ringBytes()),
    carried: true,
  },
  flightMessages: FLIGHT_MESSAGES,
  laneWords: LANE_WORDS,
  nice: 0,
  places: NAMES.map((name, index) => ({ index, path: name, name, actor: name, thread: index })),
  residents: [
    {
      index: PLAYER,
      module: import.meta.url,
      config: {},
      rawConfig: false,
      metrics: new SharedArrayBuffer(metricsBytes()),
      dataDir: '',
      closeMs: DEADLINE_MS,
      stashMax: 0,
      attempts: ATTEMPTS_DEFAULT,
      passivateMs: undefined,
    },
  ],
  node: {
    name: 'rehearsal',
    dataDir: '',
    genesis: { file: '', sha256: '' },
    database: { url: '' },
  },
});

/** Waits for events of the thread, one at a time. */
class Audience {
  private awaited: ((event: ThreadEvent) => boolean) | undefined;
  private settle: () => void = () => {};

  readonly tell = (event: ThreadEvent): void => {
    if (this.awaited?.(event)) this.settle();
  };

  hears(awaited: (event: ThreadEvent) => boolean): Promise<void> {
    this.awaited = awaited;
    return new Promise((resolve) => {
      this.settle = resolve;
    });
  }
}

/** Matches the second crash: the message is retried after the granted restart, crashes the actor again, and becomes poison. */
const hasFallen = (event: ThreadEvent): boolean =>
  event.kind === 'crash' && event.outcome === 'waits';
const lastLine = (event: ThreadEvent): boolean =>
  event.kind === 'signal' && event.event.kind === 'fact' && event.event.value === `${LINES_A_LIFE}`;

const play = async (
  thread: Pick<Residence, 'retire'>,
  control: Remote<ThreadControl>,
  setup: ThreadSetup,
  audience: Audience,
): Promise<void> => {
  const memory = new SharedArrayBuffer(laneBytes(LANE_WORDS));
  const link: Link = {
    ...{ from: PROMPTER, to: PLAYER, memory, answersOnly: false },
    ...{ depthMax: LANE_WORDS, onFull: 'backpressure' },
  };
  const wakers = openWakers(setup.wakers);
  const register = openRegister(setup.register);
  const lane = new Lane(memory, { index: PROMPTER, from: PROMPTER, to: PLAYER }, wakers);
  const envelope = new OutEnvelope(1, () => 1);
  const protocol = compile(player.declaration);
  const say = (message: MessagesTo<typeof player>): void => {
    protocol.send(lane, message, envelope, 0);
    lane.publish();
    wakers.wake(PLAYER);
  };
  wakers.join();
  const services = { memory: new SharedArrayBuffer(4), offers: [] };
  await Promise.all([control.load(), control.connect([link], services)]);
  for (let life = 0; life < LIVES; life++) {
    register.open(PLAYER);
    await control.open(PLAYER);
    register.begin(PLAYER);
    const played = audience.hears(lastLine);
    for (let n = 1; n <= LINES_A_LIFE; n++) say({ kind: 'line', n, text: 'line' });
    await played;
    await control.ping(monotonicMs());
    register.grant(PLAYER, true, register.claims(PLAYER));
    const fallen = audience.hears(hasFallen);
    say({ kind: 'fall' });
    await fallen;
    register.end(PLAYER, 'down');
  }
  thread.retire();
};

/** Rejects if the rehearsal fails, because the thread could not run a real actor either. */
export const rehearse = async (): Promise<void> => {
  const setup = setupOf();
  const audience = new Audience();
  const nobody = () => Promise.reject(new Error('nobody is asked in a rehearsal'));
  const view = { tree: nobody, metrics: nobody, figures: nobody, notices: nobody };
  const guests = {
    seatGuest: nobody,
    dismissGuest: nobody,
    declarationOf: nobody,
    eventsRead: nobody,
  };
  const main = { ...view, ...guests, pool: nobody, start: nobody, stop: nobody };
  const thread = new Residence(setup, { main, post: audience.tell, exit: () => {} });
  const { port1: inside, port2: outside } = new MessageChannel();
  try {
    expose(thread, endpoint(inside));
    const control = wrap<ThreadControl>(endpoint(outside));
    await withDeadline(play(thread, control, setup, audience), DEADLINE_MS, 'rehearsal');
  } finally {
    inside.close();
    outside.close();
  }
};
