/** The supervisors of a system: their tree, their restart history and their decisions. */
import { oncePer } from '#proto/once-per.ts';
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
import { parentOf } from './directory.ts';
import { supervisorOf } from './supervision-tree.ts';

const treeOf = oncePer((root: SupervisorSpec) => supervisorOf(root));

/** Tree and history are updated only when they are read, because many children may be added or removed at once. */
export class Judgement {
  private root: SupervisorSpec;
  private recorded: History = NO_HISTORY;
  /** The children that have left the tree, and that `recorded` may still name. */
  private readonly left = new Set<string>();
  private readonly settings: Settings;

  constructor(root: SupervisorSpec, settings: Settings) {
    this.root = root;
    this.settings = settings;
  }

  get tree(): Supervisor {
    return treeOf(this.root);
  }

  get history(): History {
    if (this.left.size === 0) return this.recorded;
    const hasLeft = (path: string): boolean =>
      path !== '' && (this.left.has(path) || hasLeft(parentOf(path)));
    const { restarts, attempts, gone, ended } = this.recorded;
    const known = [...Object.keys(restarts), ...Object.keys(attempts), ...gone, ...ended];
    const over = new Set(known.filter(hasLeft));
    if (over.size > 0) this.recorded = forgotten(this.recorded, over);
    this.left.clear();
    return this.recorded;
  }

  /** The tree has changed. */
  learn(root: SupervisorSpec): void {
    this.root = root;
  }

  /** Removes a child and its descendants from the history, after they have left the tree. */
  forget(line: string): void {
    this.left.add(line);
  }

  /** Whether the child at `path` has ended and has not been started again. */
  hasEnded(path: string): boolean {
    return this.history.ended.includes(path) || this.history.gone.includes(path);
  }

  /** Decides how to handle an exit, and records it in the history. */
  of(exit: Exit): Plan {
    const plan = decide(this.tree, this.history, exit, this.settings);
    this.recorded = plan.history;
    return plan;
  }
}
