import type { z } from 'zod';
import type { Located } from './document.ts';
import type { Problem } from './problem.ts';
import type { actorLine, groupLine, superviseSection } from './schema.ts';
import type { SECTIONS } from './sections.ts';
import type { Line } from './tree.ts';
import type { TopologyView } from './view.ts';

export type ActorSettings = z.output<typeof actorLine>;

/** The root has no supervisor, so it lacks the settings for its own restart. */
export type GroupSettings = z.output<typeof superviseSection> &
  Partial<
    Pick<z.output<typeof groupLine>, 'name' | 'concurrency' | 'restart' | 'significant' | 'start'>
  >;

/** A line of the tree whose settings have passed their schemas. */
export type CheckedLine =
  | {
      readonly kind: 'actor';
      readonly line: Line;
      readonly settings: ActorSettings;
      readonly config: unknown;
      readonly module: URL;
    }
  | {
      readonly kind: 'group';
      readonly line: Line;
      readonly settings: GroupSettings;
      readonly children: readonly CheckedLine[];
    };

export type Sections = {
  readonly node: z.output<typeof SECTIONS.node>;
  readonly nodes: z.output<typeof SECTIONS.nodes>;
  readonly database: z.output<typeof SECTIONS.database>;
  readonly genesis: z.output<typeof SECTIONS.genesis>;
};

export type Topology = {
  readonly view: TopologyView;
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
  readonly root: CheckedLine & { readonly kind: 'group' };
  readonly sections: Sections;
  /** Finds settings that are allowed but probably unintended. Its actors may read files for that. */
  readonly warnings: () => readonly Problem[];
  /** Remarks of its actors, such as how many votes decide. */
  readonly notes: readonly string[];
  /** The sections as written, and where their values came from. Used by `config show`. */
  readonly document: Located;
};
