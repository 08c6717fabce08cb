/**
 * `system.deliver`. The first call starts a courier (mailbox/courier.ts), which delivers like any child that was started at run time.
 * Deliveries are numbered and kept here, so they survive its restarts.
 *
 * The courier has a random name, so that each run of the program is a new sender to a durable mailbox. With a fixed name, its numbers
 * would have to come from a clock or a file, and new messages would be dropped as duplicates whenever that went back.
 */
import { isDelivery } from '#native/lanes/fields.ts';
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import { pause } from '#native/pause.ts';
import { hex } from '#proto/bytes.ts';
import { err, ok } from '#proto/result.ts';
import type { Address } from '../actor.ts';
import type { Parcel, Report } from '../mailbox/courier.ts';
import { GAP_MAX, UNCONFIRMED_MAX } from '../mailbox/deliveries.ts';
import type { Message } from '../mailbox/message.ts';
import { messageSize } from '../mailbox/message-size.ts';
import { type PackedAddress, packAddress } from '../mailbox/packed-address.ts';
import type { ProgramOutcome } from '../mailbox/program-questions.ts';
import type { SystemDeliveryFailure, SystemDeliveryOutcome } from '../outcomes.ts';
import { SHUTDOWN_PHASES, type SystemSpec } from '../spec.ts';
import type { Children } from './children.ts';
import { standing } from './directory.ts';
import { loadedDeclaration, type Member } from './member.ts';
import type { Population } from './population.ts';
import type { Thread } from './threads.ts';

/** Like all modules, this one is identified by the URL of its source (own-modules.ts). */
const MODULE = new URL('../mailbox/courier.ts', new URL('./', import.meta.url)).href;
/** The interval for checking whether the courier has a new thread, or has to get deliveries again. */
const LOOK_MS = 20;
/** Open deliveries may take a part of this memory, or of a thread's limits if those are lower, because the courier has copies. */
const MEMORY_MB = 1024;
const PART = { ofAll: 1 / 4, ofReceiver: 1 / 16 };
/** What an open delivery takes besides its message. This also bounds their number. */
const OPEN_BYTES = 2048;
/** The courier has a group of its own, because the root's strategy, intensity and decider are meant for the program's actors. */
const RESTARTS = {
  intensity: { restarts: 100, periodS: 1 },
  backoff: { firstMs: 10, mostMs: 500 },
};
/** No supervisor repeats the first start of a child, so that is done here. */
const STARTS_MAX = 3;

type Surroundings = {
  readonly population: Population;
  readonly children: Children;
  readonly isStopping: () => boolean;
};

/** The open deliveries to an actor or a pool, oldest first. */
type Backlog = { readonly path: string; readonly open: Set<Open>; bytes: number };

type Open = Pick<Parcel, 'to' | 'message' | 'n'> & {
  readonly bytes: number;
  readonly backlog: Backlog;
  readonly caller: PromiseWithResolvers<SystemDeliveryOutcome>;
  /** The thread from which an answer is expected. */
  thread?: Thread | undefined;
};

export class ProgramDeliveries {
  private readonly spec: SystemSpec;
  private readonly on: Surroundings;
  /** In the order of their numbers. One that has timed out stays open, because a delivery cannot be recalled. */
  private readonly open = new Set<Open>();
  private readonly backlogs = new Map<string, Backlog>();
  private bytes = 0;
  private last = 0;
  private isClosed = false;
  private courier: Member | 'starting' | undefined;
  /** The courier's thread, provided that all open deliveries have been posted to it. */
  private thread: Thread | undefined;
  private looking: NodeJS.Timeout | undefined;

  constructor(spec: SystemSpec, on: Surroundings) {
    this.spec = spec;
    this.on = on;
  }

  /** `receiver` is the actor that the address finds, or any member of its pool. */
  async deliver(
    address: Address,
    receiver: Member | undefined,
    message: Message,
    deadlineMs: number,
  ): Promise<SystemDeliveryOutcome> {
    if (this.isClosed || this.on.isStopping()) return err('stopped');
    if (receiver === undefined) return err('no-such-actor');
    // The courier keeps the first layout that it sees for a receiver, so one wrong address would garble all later messages.
    const own = loadedDeclaration(receiver, this.on.population.protocols);
    // Further properties of the address might not be cloneable.
    const { name, branch, declaration } = address;
    const to = { name, ...(branch !== undefined && { branch }), declaration: own ?? declaration };
    // A later child of the same name may have another layout, and its acknowledgements would cover numbers that it never saw.
    if (receiver.place.startId !== undefined) to.branch += `#${receiver.place.startId}`;
    if (!isDelivery(to.declaration[message.kind] ?? {})) return err('no-such-actor');
    if (this.open.size === 0) this.look(); // Nothing has watched the courier meanwhile.
    const path = standing(receiver.place);
    const backlog = this.backlogs.get(path) ?? { path, open: new Set(), bytes: 0 };
    if (this.isFull(backlog)) return err('too-many');
    const { caller } = this.add(packAddress(to), message, backlog);
    const timer = setTimeout(caller.resolve, Math.min(deadlineMs, TIMER_MS_MAX), err('timeout'));
    return caller.promise.finally(() => clearTimeout(timer));
  }

  /** The number of open deliveries if this actor is the courier, and otherwise 0. */
  count(member: Member): number {
    return member === this.courier ? this.open.size : 0;
  }

  /** Refuses further deliveries. If the courier is starting, returns a promise that waits up to `ms` for it. */
  close(ms: number): Promise<void> | undefined {
    this.isClosed = true;
    const untilMs = performance.now() + ms;
    const isAwaited = (): boolean =>
      this.courier === 'starting' && !this.on.isStopping() && performance.now() < untilMs;
    const wait = async (): Promise<void> => {
      while (isAwaited()) await pause(LOOK_MS);
    };
    return isAwaited() ? wait() : undefined;
  }

  /** Ends all open deliveries, because there is no courier to carry them. */
  end(why: SystemDeliveryFailure | Error = 'stopped'): void {
    this.courier = undefined;
    this.thread = undefined;
    for (const one of this.open) this.settle(one, why instanceof Error ? why : err(why));
  }

  /** The courier must not be the one to refuse: if it restarted before it had answered, the repeated number would count as acknowledged. */
  private isFull({ open, bytes }: Backlog): boolean {
    const { memoryMb = MEMORY_MB, offHeapMb = MEMORY_MB } = this.spec;
    const memory = Math.min(MEMORY_MB, memoryMb, offHeapMb) * 2 ** 20;
    if (this.bytes >= memory * PART.ofAll || bytes >= memory * PART.ofReceiver) return true;
    const [oldest] = open;
    return open.size >= UNCONFIRMED_MAX || this.last - (oldest?.n ?? this.last) >= GAP_MAX;
  }

  private add(to: PackedAddress, message: Message, backlog: Backlog): Open {
    const [n, bytes] = [++this.last, OPEN_BYTES + messageSize(message)];
    const one: Open = { to, message, n, bytes, backlog, caller: Promise.withResolvers() };
    this.backlogs.set(backlog.path, backlog);
    backlog.open.add(one);
    backlog.bytes += bytes;
    this.open.add(one);
    this.bytes += bytes;
    this.looking ??= setInterval(() => this.look(), LOOK_MS);
    if (this.courier === undefined) void this.start();
    this.post(one, n - 1);
    return one;
  }

  private async start(attempt = 1): Promise<void> {
    const { children, population, isStopping } = this.on;
    this.courier = 'starting';
    const name = `program-${hex(crypto.getRandomValues(new Uint8Array(8)))}`;
    // Every child has to name a phase that exists, although the courier takes part in none.
    const phase = (this.spec.shutdown ?? SHUTDOWN_PHASES)[0]!.name;
    const courier = { name: 'courier', actor: name, module: MODULE, phase };
    const group = { name, ...RESTARTS, children: [courier] };
    const started = await children.start('', { name, kinds: [] }, group);
    this.courier = population.census.memberAt(`${name}.courier`);
    if (started.ok && this.courier !== undefined) return this.look();
    if (started.ok || isStopping()) return this.end();
    if (started.error === 'failed' && attempt < STARTS_MAX) return this.start(attempt + 1);
    this.end(started.error === 'too-many' ? 'too-many' : new Error(started.reason));
  }

  /** Posts the deliveries that the courier lacks. They keep their numbers, so that receivers recognise them. */
  private look(): void {
    const { courier } = this;
    const { population } = this.on;
    if (typeof courier !== 'object') return;
    if (population.hasEnded(courier)) return this.end();
    const thread = courier.state === 'running' ? population.thread(courier) : undefined;
    if (thread === this.thread) return;
    this.thread = thread;
    let after = 0;
    for (const one of this.open) {
      if (one.thread !== thread) this.post(one, after);
      after = one.n;
    }
  }

  private post(one: Open, after: number): void {
    const { courier, thread } = this;
    if (typeof courier !== 'object' || thread === undefined) return;
    const { to, message, n, bytes } = one;
    const parcel: Parcel = { kind: 'parcel', to, message, n, after };
    const hasEnded = (): boolean => this.on.population.hasEnded(courier);
    const actor = courier.place.index;
    one.thread = thread;
    thread.program
      .ask({ actor, message: parcel, bytes: bytes - OPEN_BYTES, hasEnded }, TIMER_MS_MAX)
      .then(
        (answer) => one.thread === thread && this.hear(one, answer),
        (error: Error) => this.settle(one, error),
      );
  }

  private hear(one: Open, answer: ProgramOutcome): void {
    if (!answer.ok && answer.error === 'timeout') return this.settle(one, err('timeout'));
    const { end, text }: Report = answer.ok ? (answer.value as Report) : { end: 'early' };
    if (end === 'misuse') return this.settle(one, new TypeError(text));
    if (end === 'misfit') return this.settle(one, new RangeError(text));
    if (end !== 'early') return this.settle(one, end === 'ok' ? ok({}) : err(end));
    one.thread = undefined;
    this.thread = undefined;
  }

  private settle(one: Open, outcome: SystemDeliveryOutcome | Error): void {
    if (!this.open.delete(one)) return;
    const { backlog, bytes, caller } = one;
    this.bytes -= bytes;
    backlog.bytes -= bytes;
    backlog.open.delete(one);
    if (backlog.open.size === 0) this.backlogs.delete(backlog.path);
    if (outcome instanceof Error) caller.reject(outcome);
    else caller.resolve(outcome);
    if (this.open.size > 0) return;
    clearInterval(this.looking);
    this.looking = undefined;
  }
}
