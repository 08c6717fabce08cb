/**
 * Finds out what a dead thread was doing. The message that each of its actors was handling is in the shared memory that it leaves
 * behind, which must be read before the thread is cleaned up.
 */
import type { Declaration } from '#native/lanes/fields.ts';
import type { Suspect } from '#native/lanes/hand.ts';
import { Lane } from '#native/lanes/lane.ts';
import { laneView } from '#native/lanes/lane-memory.ts';
import { compile } from '#native/lanes/layout.ts';
import { HEADER_WORDS, KIND_MASK, REPLY } from '#native/lanes/record.ts';
import type { SlabPool } from '#native/lanes/slab.ts';
import type { Wakers } from '#native/lanes/wakers.ts';
import { inSources } from '../bundle/stacks.ts';
import type { Crash } from '../events.ts';
import { type Encoded, encodeValue } from '../flight/encode.ts';
import type { Dump } from '../flight/report.ts';
import { crashReason } from '../thread/host.ts';
import { traceIdOf } from '../trace/context.ts';
import { ownPlaceOf } from './directory.ts';
import type { Member } from './member.ts';
import type { Link } from './thread.ts';
import type { ThreadExit } from './threads.ts';

export type InHand = {
  readonly member: Member;
  readonly incarnation: number;
  /** Path of the sender. */
  readonly from: string;
  readonly kind: string;
  /** W3C trace id, or ''. */
  readonly trace: string;
  /** Null if the message is no longer in its lane or cannot be read. */
  readonly message: Encoded;
};

export type Readers = {
  readonly wakers: Wakers;
  /** The dead thread's pool. Any slab references that it takes are released when the thread is cleaned up. */
  readonly pool: SlabPool;
  /** The messages of each actor, by its index. */
  readonly protocols: ReadonlyMap<number, Declaration>;
  /** Messages carry a trace. */
  readonly traced: boolean;
};

/** Returns null if the value is too large for a report or its slabs are gone. */
const written = (value: () => unknown): Encoded => {
  try {
    return encodeValue(value());
  } catch {
    return null; // The crash itself is still reported.
  }
};

/** Reads the kind, trace and content of the record that was being handled. */
export const readRecord = (
  held: Suspect,
  { from, to, memory }: Link,
  { wakers, pool, protocols, traced }: Readers,
): Pick<InHand, 'kind' | 'trace' | 'message'> => {
  const lane = new Lane(memory, { index: from, from, to }, wakers, pool);
  const view = laneView(memory);
  const at = view.offsetOf(held.position);
  const isThere = ((held.position - view.head()) | 0) >= 0;
  // A delivery that comes out of the stash has left its lane long ago.
  const isStashed = held.delivery !== 0 && lane.f64[(at + 6) >> 1] !== held.delivery;
  if (!isThere || isStashed) return { kind: 'message', trace: '', message: null };
  const tag = lane.i32[at + 1]!;
  const [k, isReply] = [tag & KIND_MASK, (tag & REPLY) !== 0];
  const trace = traced ? traceIdOf([...lane.i32.subarray(at + 8, at + 12)]) : '';
  // The layout of an answer is declared by the actor that sends it.
  const declaration = protocols.get(isReply ? from : to);
  if (declaration === undefined) return { kind: 'message', trace, message: null };
  const protocol = compile(declaration);
  const kind = isReply ? `answer to ${protocol.kinds[k]}` : protocol.kinds[k]!;
  const read = isReply ? protocol.receiveReply : protocol.receive;
  const message = written(() => ({ kind, ...read(lane, at + HEADER_WORDS, k) }));
  return { kind, trace, message };
};

const folderOf = (module: string): string => module.slice(0, module.lastIndexOf('/') + 1);

/** Guesses the crashed actor from the stack when no message was being handled (a timer, io, or the import of a module). */
const likeliest = (members: readonly Member[], stack: string): Member => {
  const seen = members.filter(({ spec }) => stack.includes(folderOf(spec.module)));
  return seen.length === 1 ? seen[0]! : members[0]!;
};

/** Describes an actor's failed start as a crash. */
export const failedStart = ({ place }: Member, error: Error): Crash => {
  const { message, stack = '' } = error;
  return {
    ...{ actor: place.index, path: place.path, reason: crashReason(error), kind: 'start' },
    ...{ error: message, stack: inSources(stack), trace: '' },
  };
};

/** Describes the exit of a thread as a crash. `members` are the actors that ran on the thread. */
export const deathOf = (
  exit: ThreadExit,
  members: readonly Member[],
  inHand: InHand | undefined,
  atMs: number,
): { readonly crash: Crash; readonly dump: Dump | undefined } => {
  const { reason, stack } = exit;
  const member = inHand?.member ?? likeliest(members, stack);
  const { index: actor, path } = member.place;
  const error = exit.error === '' ? 'the thread was terminated' : exit.error;
  const { kind, trace } = inHand ?? { kind: 'thread', trace: '' };
  const crash = { actor, path, reason, kind, error, stack, trace };
  if (inHand === undefined) return { crash, dump: undefined };
  const dump: Dump = {
    actor: member.place.actor,
    module: member.spec.module,
    config: written(() => member.spec.config),
    place: ownPlaceOf(member.place),
    incarnation: inHand.incarnation,
    phase: 'step',
    message: inHand.message,
    from: inHand.from,
    atMs,
    error: { name: '', message: error, stack },
    ...{ stateIs: 'none', why: 'it ended with its thread', state: null, messages: [] },
  };
  return { crash, dump };
};
