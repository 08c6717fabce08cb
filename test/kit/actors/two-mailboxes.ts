/** The real mailboxes of a shop and a store on a real lane, without threads: a test moves them step by step. */
import { Hand, handsBytes } from '#native/lanes/hand.ts';
import { Lane } from '#native/lanes/lane.ts';
import { laneBytes } from '#native/lanes/lane-memory.ts';
import { openRegister, registerBytes } from '#native/lanes/register.ts';
import { createArena, SlabPool } from '#native/lanes/slab.ts';
import { openWakers, wakersBytes } from '#native/lanes/wakers.ts';
import type { Actor } from '#runtime/actor.ts';
import { openAskBytes, openAsksOf } from '#runtime/mailbox/asks.ts';
import { Confirmations, confirmationsBytes } from '#runtime/mailbox/confirmations.ts';
import { Mailbox } from '#runtime/mailbox/mailbox.ts';
import { type Publishable, Receipts } from '#runtime/mailbox/receipts.ts';
import { type OutLane, Routes } from '#runtime/mailbox/routes.ts';
import { metricsBytes, writeMetrics } from '#runtime/metrics/metrics.ts';
import type { ActorPlace } from '#runtime/system/directory.ts';
import { hostOf } from '#runtime/thread/host.ts';
import type { Shell } from '#runtime/thread/shell.ts';
import { ringBytes } from '#runtime/trace/ring.ts';
import { controlBytes, Sight } from '#runtime/trace/sight.ts';

export const SHOP = 0;
export const STORE = 1;
const places: readonly ActorPlace[] = ['shop', 'store'].map((name, index) => {
  return { index, path: name, name, actor: name, thread: index };
});

/** Creates the shared memory that outlives both actors, and a function that opens either mailbox on it. */
const sharedBy = (shell: Shell, words: number, depthMax: number) => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(2)));
  const register = openRegister(new SharedArrayBuffer(registerBytes(2)));
  const hands = new SharedArrayBuffer(handsBytes(2));
  const openAsks = new SharedArrayBuffer(openAskBytes(2));
  const pool = new SlabPool(createArena(1, 4096, 2), 0, wakers);
  const lane = new SharedArrayBuffer(laneBytes(words));
  const word = new Confirmations(new SharedArrayBuffer(confirmationsBytes));
  const metrics = new SharedArrayBuffer(metricsBytes());
  const tree = { start: () => new Promise<never>(() => {}), stop: async () => {} };
  const outside = { post: () => {}, fallen: () => {}, tree };
  const given = { places, seed: [1, 2, 3, 4], openAsks } as const;
  const memory = {
    control: new SharedArrayBuffer(controlBytes()),
    ring: new SharedArrayBuffer(ringBytes()),
    carried: true,
  };
  const sight = new Sight(memory, () => {});
  const machine = { wakers, register, pool, sight, flightMessages: 0 };
  const host = hostOf(() => shell, machine, given, outside);
  const open = (index: number, actor: Actor): Mailbox => {
    const end = new Lane(lane, { index: SHOP, from: SHOP, to: STORE }, wakers, pool, depthMax);
    const lanes = new Map<number, OutLane>();
    const receipts = new Receipts();
    if (index === SHOP) {
      end.resume();
      lanes.set(STORE, { lane: end, onFull: 'drop-new', answersOnly: false, confirmed: word });
    } else {
      end.recover();
      receipts.addSender(SHOP, SHOP, word);
    }
    register.open(index);
    const who = {
      index,
      path: places[index]!.path,
      incarnation: register.incarnation(index),
      routes: new Routes(places, places[index]!.path, register, lanes),
      inputs: index === STORE ? [end] : [],
      metrics: writeMetrics(metrics),
      receipts,
      hand: new Hand(hands, index),
      directory: undefined as never,
      openAsks: openAsksOf(openAsks, index),
      stashMax: 0,
      module: '',
      config: {},
      uses: new Set<string>(),
      offers: new Set<string>(),
    };
    const mailbox = new Mailbox(host, who, actor, undefined);
    register.begin(index);
    return mailbox;
  };
  return { open, word, sight, register };
};

export const openWorld = (words: number, depthMax: number) => {
  const dirty: [number, Publishable][] = [];
  let moving = SHOP;
  const shell = {
    touch: (what: Publishable) => {
      if (!what.dirty) dirty.push([moving, what]);
      what.dirty = true;
    },
    soon: () => {},
  } as Shell;
  const { open, word, sight, register } = sharedBy(shell, words, depthMax);
  /** Makes visible what one end has written. */
  const publish = (index: number): void => {
    const own = dirty.filter(([from]) => from === index);
    for (const [, what] of own) {
      what.dirty = false;
      what.publish();
      dirty.splice(
        dirty.findIndex(([, other]) => other === what),
        1,
      );
    }
  };
  /** Kills one actor. Its unpublished writes are left for its next incarnation to publish. */
  const kill = (index: number): void => {
    for (let k = dirty.length - 1; k >= 0; k--) if (dirty[k]![0] === index) dirty.splice(k, 1);
    register.end(index, 'down');
  };
  const turn = (index: number, mailbox: Mailbox, steps: number): void => {
    moving = index;
    mailbox.lives();
    mailbox.deliveries.pump();
    let left = steps - mailbox.steps.fromOwnQueue(steps, 0);
    for (const input of mailbox.inputs) {
      left -= mailbox.steps.fromLane(input, left, 0);
      input.release();
    }
  };
  return { open, publish, kill, turn, word, sight, move: (index: number) => (moving = index) };
};
