/**
 * Starts and stops children in the supervision tree at run time (`fx.start`, and `fx.stop` with an address). The main thread makes
 * the change after the requesting step has completed, so a step that crashes starts nothing.
 */
import { err, ok } from '#proto/result.ts';
import type { Address } from '../actor.ts';
import type { ChildOptions, GroupOptions } from '../child-options.ts';
import { shapesOf } from '../system/sendings.ts';
import type { StartedLine, Wanted } from '../system/thread.ts';
import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import type { Host } from './host.ts';
import type { Message } from './message.ts';

const withDecider = <G extends { readonly decider?: GroupOptions['decider'] }>(group: G): G =>
  group.decider instanceof URL ? { ...group, decider: group.decider.href } : group;

/** Converts module URLs to strings, because a URL object cannot be sent to another thread. */
const sendable = <C extends ChildOptions>(child: C): C => {
  if (typeof child !== 'object' || child === null) return child; // The start names this fault.
  if ('children' in child) {
    const { children } = child;
    const copies = Array.isArray(children) ? children.map(sendable) : children;
    return { ...withDecider(child as C & GroupOptions), children: copies };
  }
  const { module, pool } = child;
  return {
    ...child,
    module: module && String(module),
    ...(pool && { pool: withDecider(pool) }),
  };
};

/** The child is sent to the main thread after the step, which may reuse its config for the next one. */
const copyOfChild = (child: StartedLine): StartedLine => {
  const line = sendable(child);
  try {
    return structuredClone(line);
  } catch {
    return line; // The start fails on the same fault, and reports it in its result.
  }
};

export const wantedOf = ({ name, declaration }: Address): Wanted => ({
  name,
  kinds: Object.keys(declaration ?? {}),
  shapes: shapesOf(declaration ?? {}),
});

/** Plain JavaScript can leave out either argument of a start. */
export const checkStart = (of: Address, child: StartedLine): void => {
  if (of && child && typeof child === 'object') return;
  throw new TypeError("start needs an address and a child, such as { name: 'worker-1', module }");
};

export class Starting {
  /** The number of starts and stops still in progress. */
  pending = 0;
  /** The span of the step that has crashed. */
  private crashed: number | undefined;
  private readonly mailbox: ActorContext;
  private readonly host: Host;

  constructor(mailbox: ActorContext, host: Host) {
    this.mailbox = mailbox;
    this.host = host;
  }

  start(of: Address, child: StartedLine, resume: Message): void {
    const { mailbox, host } = this;
    checkStart(of, child);
    const line = copyOfChild(child);
    const wanted = wantedOf(of);
    const trace = mailbox.out.trace();
    this.pending++;
    this.afterStep(async () => {
      const started = await host.tree.start(mailbox.path, wanted, line).catch((error: Error) => {
        return { ...err('failed' as const), reason: error.message };
      });
      this.pending--;
      if (mailbox.closed) return;
      const result = started.ok ? ok({ ...of, branch: started.value }) : started;
      mailbox.own({ message: { ...resume, result } as Message, trace, cause: CAUSE.answer });
    });
  }

  stop({ name, branch = '' }: Address): void {
    const { mailbox, host } = this;
    if (!branch.startsWith('.')) {
      throw new TypeError(
        `${name}: only what was started at run time can be stopped, by its address`,
      );
    }
    this.pending++;
    this.afterStep(async () => {
      await host.tree
        .stop(branch)
        .catch((error: Error) => host.log(mailbox, 'error', error.message));
      this.pending--;
    });
  }

  /** Cancels the requests of the current step, which has crashed. Requests from earlier steps are still carried out. */
  retract(): void {
    this.crashed = this.mailbox.out.span1;
  }

  private afterStep(change: () => Promise<void>): void {
    const step = this.mailbox.out.span1;
    queueMicrotask(() => {
      if (step !== this.crashed) void change();
    });
  }
}
