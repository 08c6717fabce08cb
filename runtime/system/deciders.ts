/**
 * Runs a program's own restart decisions. They run on the main thread between two decisions of the supervisors, so their time is
 * bounded. If one fails, its supervisor has failed.
 */
import { Script } from 'node:vm';
import type { Directive, Failure } from '#supervisors/decide.ts';
import type { RuntimeEvent } from '../events.ts';
import type { ChildSpec, SupervisorSpec } from '../spec.ts';
import { defaultOf } from '../thread/importing.ts';
import { asError, inspected } from './as-error.ts';
import { groupAt } from './supervision-tree.ts';

export type Decider = (failure: Failure) => Directive;

/** Far longer than a decision takes, but too short to make a thread look unresponsive. */
const ANSWER_MS = 1000;
const DIRECTIVES: readonly unknown[] = ['restart', 'stop', 'escalate'] satisfies Directive[];

/** Node ends a script that takes too long, and whatever function it has called. */
const CALL = Symbol.for('cybermesh.decider');
const script = new Script("globalThis[Symbol.for('cybermesh.decider')]()");
const withinBound = (call: () => unknown): unknown => {
  const place = globalThis as { [CALL]?: () => unknown };
  place[CALL] = call;
  try {
    return script.runInThisContext({ timeout: ANSWER_MS });
  } finally {
    delete place[CALL];
  }
};

const modulesIn = (spec: ChildSpec): readonly string[] =>
  spec.kind === 'actor'
    ? []
    : [...(spec.decider === undefined ? [] : [spec.decider]), ...spec.children.flatMap(modulesIn)];

/** Rejects with a TypeError that names the module if it exports no decider. */
export const deciderIn = async (module: string): Promise<Decider> => {
  const decider = await defaultOf<Decider>(module);
  if (typeof decider === 'function') return decider;
  throw new TypeError(`${module} exports no function by default, which a decider has to be`);
};

export class Deciders {
  private readonly byModule = new Map<string, Decider>();
  /** The supervisors that their deciders have made give up, until that is reported. */
  private readonly escalating = new Set<string>();
  private readonly failed: (supervisor: string, text: string) => void;

  /** `failed` is called with the reason when a supervisor gives up because its decider failed. */
  constructor(failed: (supervisor: string, text: string) => void) {
    this.failed = failed;
  }

  /** To be called before any actor in `spec` starts. Rejects with a TypeError that names the module. */
  async load(spec: ChildSpec): Promise<void> {
    for (const module of new Set(modulesIn(spec))) {
      this.byModule.set(module, await deciderIn(module));
    }
  }

  ask(root: SupervisorSpec, supervisor: string, failure: Failure): Directive {
    const decider = this.byModule.get(groupAt(root, supervisor)?.decider ?? '');
    // A `stop` that is meant for the program's actors would leave a system that runs on without its network or its mailboxes.
    if (decider === undefined || groupAt(root, failure.path)?.isInternal) return 'restart';
    const directive = this.answerOf(decider, supervisor, failure);
    if (directive === 'escalate') this.escalating.add(supervisor);
    return directive;
  }

  /** Marks the event of a supervisor that has given up because of its decider, and not for too many restarts. */
  explain(event: RuntimeEvent): RuntimeEvent {
    const isOurs = event.kind === 'escalated' && this.escalating.delete(event.path);
    return isOurs ? { ...event, byDecider: true } : event;
  }

  private answerOf(decider: Decider, supervisor: string, failure: Failure): Directive {
    try {
      const answer = withinBound(() => decider(failure));
      if (DIRECTIVES.includes(answer)) return answer as Directive;
      // The rejection of an async decider would end the process. The promise itself is reported below.
      if (answer instanceof Promise) answer.catch(() => {});
      const given = answer instanceof Promise ? 'a promise' : inspected(answer);
      const text = `its decider has to answer ${DIRECTIVES.join(', ')}, and gave ${given}`;
      this.failed(supervisor, text);
    } catch (error) {
      this.failed(
        supervisor,
        `its decider failed: ${(error as Error)?.message ?? asError(error).message}`,
      );
    }
    return 'escalate';
  }
}
