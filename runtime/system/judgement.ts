/** The supervisors of a system: their tree, their restart history and their decisions. */
import {
  decide,
  type Exit,
  forgotten,
  type History,
  NO_HISTORY,
  type Plan,
  type Settings,
} from '#supervisors/decide.ts';
import type { Supervisor } from '#supervisors/tree.ts';
import type { SupervisorSpec } from '../spec.ts';
import { isAtOrBelow } from './directory.ts';
import { supervisorOf } from './supervision-tree.ts';

export class Judgement {
  tree: Supervisor;
  history: History = NO_HISTORY;
  private readonly settings: Settings;

  constructor(root: SupervisorSpec, settings: Settings) {
    this.tree = supervisorOf(root);
    this.settings = settings;
  }

  /** The tree has changed. */
  learn(root: SupervisorSpec): void {
    this.tree = supervisorOf(root);
  }

  /** Removes a child and its descendants from the history, after they have left the tree. */
  forget(line: string): void {
    const { restarts, attempts, gone, ended } = this.history;
    const known = [...Object.keys(restarts), ...Object.keys(attempts), ...gone, ...ended];
    this.history = forgotten(
      this.history,
      new Set(known.filter((path) => isAtOrBelow(line, path))),
    );
  }

  /** Whether the child at `path` has ended and has not been started again. */
  hasEnded(path: string): boolean {
    return this.history.ended.includes(path) || this.history.gone.includes(path);
  }

  /** Decides how to handle an exit, and records it in the history. */
  of(exit: Exit): Plan {
    const plan = decide(this.tree, this.history, exit, this.settings);
    this.history = plan.history;
    return plan;
  }
}
