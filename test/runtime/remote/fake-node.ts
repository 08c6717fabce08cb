/** One node in this process: its one thread with the actor that runs here and the stand-ins of the others, without a main thread. */
import type { Declaration } from '#native/lanes/fields.ts';
import { openRegister } from '#native/lanes/register.ts';
import { err, ok } from '#proto/result.ts';
import type { Message } from '#runtime/mailbox/message.ts';
import { metricsBytes } from '#runtime/metrics/metrics.ts';
import type { openNetwork } from '#runtime/p2p/network.ts';
import { openLines } from '#runtime/remote/lines.ts';
import type { Ground } from '#runtime/remote/stage.ts';
import type { ActorSpec, Nodes } from '#runtime/spec.ts';
import type { ActorPlace } from '#runtime/system/directory.ts';
import { layLanes } from '#runtime/system/laying.ts';
import { sharedMemory } from '#runtime/system/shared-memory.ts';
import type { Beat, MainControl, ThreadEvent } from '#runtime/system/thread.ts';
import { Residence } from '#runtime/thread/residence.ts';
import { ringBytes } from '#runtime/trace/ring.ts';
import { controlBytes } from '#runtime/trace/sight.ts';
import { turns } from './fake-network.ts';

const PROGRAM = new URL('../../../runtime/remote/program.ts', import.meta.url).href;
const GUESTS = 4;
const MAILBOX = { depth: 256, onFull: 'backpressure' } as const;

export type Line = {
  readonly name: string;
  readonly at: string;
  readonly module: string;
  readonly config: unknown;
  /** It was started at run time, so only its own node has it. */
  readonly cameLater?: boolean;
};

export type Limits = {
  readonly words?: number;
  readonly slabs?: number;
  readonly reserve?: number;
  readonly offHeapMb?: number;
};

const placesOf = (me: string, nodes: Nodes, lines: readonly Line[]): readonly ActorPlace[] =>
  [
    ...nodes.all.flatMap(({ name }) =>
      name === me ? [] : { path: `nodes.${name}`, name, actor: 'program', at: name },
    ),
    ...lines.flatMap(({ name, at, cameLater }) => {
      const place = { path: name, name, actor: 'peer' };
      if (at === me) return { ...place, ...(cameLater && { origin: name }) };
      return cameLater ? [] : { ...place, at };
    }),
  ].map((place, index) => ({ ...place, index, thread: 0, mailbox: MAILBOX }));

const memoryFor = (actors: number, slabs: number, reserve: number) => ({
  ...sharedMemory({ count: slabs, bytes: 65_536, reserve }, 1, actors),
  sight: {
    control: new SharedArrayBuffer(controlBytes()),
    ring: new SharedArrayBuffer(ringBytes()),
    carried: true,
  },
});

/** Lends places to guests, as the main thread does. None is used twice. */
const guestsIn = (places: ActorPlace[]) => {
  const seated = new Map<number, string>();
  const guests = { isFull: false, paths: (): readonly string[] => [...seated.values()] };
  const main: Partial<MainControl> = {
    eventsRead: () => turns(3),
    seatGuest: async (at, there) => {
      await turns(3);
      if (guests.isFull) return err('it is full');
      const [index, path] = [places.length, `nodes.${at}.${there}`];
      places.push({ index, path, name: at, actor: 'program', thread: 0, at, origin: path });
      seated.set(index, path);
      return ok(index);
    },
    dismissGuest: async (place) => void seated.delete(place),
  };
  return { guests, main };
};

/** `crashed` gets what no actor was told to do. */
export const startNode = async (
  me: string,
  nodes: Nodes,
  lines: readonly Line[],
  network: typeof openNetwork,
  crashed: (text: string) => void,
  { words = 1 << 13, slabs = 64, reserve = 0, offHeapMb }: Limits = {},
) => {
  const places = [...placesOf(me, nodes, lines)];
  const memory = memoryFor(places.length + GUESTS, slabs, reserve);
  const register = openRegister(memory.register);
  const own = places.filter(({ at }) => at === undefined).map(({ index }) => index);
  const module = (name: string) => lines.find((line) => line.name === name);
  const { guests, main } = guestsIn(places);
  const warnings: string[] = [];
  const post = (event: ThreadEvent): void => {
    if (event.kind === 'log' && event.level === 'warn') warnings.push(event.text);
    if (event.kind === 'linked') thread.attach(event.link);
    if (event.kind === 'log' && event.level === 'error') crashed(`${me}: ${event.text}`);
    if (event.kind === 'crash') {
      const { error, stack } = event.crash;
      if (error !== 'told to fall') crashed(`${me}: ${stack}`);
      if (event.outcome === 'waits') void again(event.crash.actor);
    }
  };
  const thread = new Residence(
    {
      ...{
        ...memory,
        thread: 0,
        flightMessages: 0,
        seed: [1, 2, 3, 4],
        cores: 1,
        spinUs: 0,
        nice: 0,
      },
      ...{ places, laneWords: words, nodes, offHeapMb, node: undefined as never },
      residents: places.map(({ index, actor, name }) => ({
        ...{ index, module: actor === 'program' ? PROGRAM : module(name)!.module },
        ...{ config: module(name)?.config ?? {}, rawConfig: false, dataDir: '' },
        metrics: new SharedArrayBuffer(metricsBytes()),
        ...{ closeMs: 1000, stashMax: 16, attempts: 1000, passivateMs: undefined },
      })),
    },
    { main: main as MainControl, post, exit: () => crashed(`${me}: the thread has ended`) },
  );
  /** As a supervisor that takes its time. */
  const again = async (actor: number): Promise<void> => {
    register.end(actor, 'down', 'crash');
    (thread as unknown as Ground).shell.soon();
    await turns(3);
    if ((thread as unknown as Ground).shell.stopped) return; // the node was killed meanwhile
    register.open(actor);
    await thread.open(actor);
    register.begin(actor);
    (thread as unknown as Ground).shell.soon();
  };
  const sendings = await thread.load();
  const specs = places.map(() => ({ mailbox: MAILBOX }) as unknown as ActorSpec);
  const { links, services } = layLanes(places, specs, sendings, { words });
  thread.connect(links, services);
  for (const actor of own) {
    register.open(actor);
    await thread.open(actor);
    register.begin(actor);
  }
  const declarations = new Map<number, Declaration>(
    thread
      .protocols(own.filter((index) => places[index]!.origin === undefined))
      .map(({ index, declaration }) => [index, declaration] as const),
  );
  await openLines(thread as unknown as Ground, nodes, declarations, network);
  return {
    register,
    warnings,
    guests,
    /** Ends an actor that was started at run time, and frees its place. */
    remove: async (path: string): Promise<void> => {
      const actor = places.findIndex((place) => place.path === path);
      await thread.close(actor);
      register.end(actor, 'gone');
      thread.part([actor]);
    },
    /** Ends an actor as a transient one ends. `revive` brings it back. */
    end: async (path: string): Promise<void> => {
      const actor = places.findIndex((place) => place.path === path);
      await thread.close(actor);
      register.end(actor, 'gone', 'normal');
      (thread as unknown as Ground).shell.soon();
    },
    revive: (path: string): Promise<void> => again(places.findIndex((one) => one.path === path)),
    indexOf: (path: string): number => places.findIndex((place) => place.path === path),
    tell: (path: string, message: Message): void =>
      void thread.tell(
        places.findIndex((place) => place.path === path),
        message,
        1,
      ),
    /** Whether the actor or stand-in has a message that waits for room or for a slab. */
    isBlocked: (path: string): boolean =>
      (thread.ping(0) as Beat).suspended.some(({ actor }) => places[actor]!.path === path),
    /** Whom the watchdog takes a blocked actor to wait for; undefined if any slab would do. */
    awaitedBy: (path: string): string | undefined => {
      const { on } = (thread.ping(0) as Beat).suspended.find(
        ({ actor }) => places[actor]!.path === path,
      )!;
      return places[on]?.path;
    },
    suspend: thread.suspend.bind(thread),
    /** The next crash is mended at once on its thread, or waits for a decision. */
    grant: (may: boolean): void => {
      for (const actor of own) register.grant(actor, may, register.claims(actor));
    },
    /** kill -9 */
    kill: (): void => thread.retire(),
  };
};
export type FakeNode = Awaited<ReturnType<typeof startNode>>;
