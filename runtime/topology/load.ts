/**
 * Loads a topology file. The result is a checked topology, or everything that is wrong with the
 * file.
 */

import path from 'node:path';
import type { z } from 'zod';
import { readNamed } from '#native/named-read.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { textOf } from '#proto/text.ts';
import { membersOf } from '#runtime/pool-spec.ts';
import { hostOf } from '#runtime/system/directory.ts';
import { type ActorOption, settingOfOption, withForm } from './actor-option.ts';
import { ACTORS_ROOT, type KnownActor, loadActor } from './actors.ts';
import { checkActors, checkLines, checkPhases, problemsAt } from './checks.ts';
import { checkDeciders } from './deciders.ts';
import { get, type Located, locate, parseYaml, plain } from './document.ts';
import { unknownKey, validate } from './issues.ts';
import { checkMailboxes } from './mailboxes.ts';
import { actorsNamed, applyToLines, applyToSections } from './overrides.ts';
import { checkName, checkPlaces, nameWarnings, viewsOfNodes } from './places.ts';
import { poolWarnings } from './pool-warnings.ts';
import { type Problem, type SourceLocation, sortProblems } from './problem.ts';
import { actorLine, groupLine, superviseSection } from './schema.ts';
import { ACTOR_SECTIONS, SECTION_NAMES, SECTIONS } from './sections.ts';
import { environmentSettings, flagSettings } from './settings.ts';
import { type Shape, shapeOf } from './shape.ts';
import type { CheckedLine, GroupSettings, Sections, Topology } from './topology.ts';
import { expandTree, type Line } from './tree.ts';
import { sectionUrlWarnings } from './urls.ts';
import type { ActorView, TopologyView } from './view.ts';

export type LoadOptions = {
  /** `path=value` lines; later ones win. */
  readonly set?: readonly string[];
  /** A command option such as `--source pcap:x`. `set` is applied afterwards and can override it. */
  readonly option?: ActorOption | undefined;
  readonly env?: NodeJS.ProcessEnv;
  /** Folder of the actors, with a slash at the end. */
  readonly actorsRoot?: URL;
  /** The folder that relative data folders are relative to. */
  readonly cwd?: string;
  /** Allows the node's name to be omitted. The view then covers all nodes together. */
  readonly everyNode?: boolean;
};

type Actors = ReadonlyMap<string, Result<KnownActor, string>>;

const DEFAULT: SourceLocation = { origin: 'default', source: 'default', line: 0, column: 0 };

const loadActors = async (root: URL, names: Iterable<string>): Promise<Actors> => {
  const unique = [...new Set(names)];
  const loaded = new Map<string, Result<KnownActor, string>>();
  // Modules are loaded one at a time, as on the threads (loading.ts explains why).
  for (const name of unique) loaded.set(name, await loadActor(root, name));
  return loaded;
};

/** A faulty section is replaced by its defaults, from which no further errors may be concluded. */
const isFaulty = (section: string, problems: readonly Problem[]): boolean =>
  problems.some((one) => one.path.split('.')[0] === section);

const checkSections = (
  root: Located,
): { readonly sections: Sections; readonly problems: Problem[] } => {
  const problems: Problem[] = [];
  if (root.type === 'map') {
    for (const entry of root.entries.values()) {
      if (SECTION_NAMES.includes(entry.key)) continue;
      const message = unknownKey(entry.key, SECTION_NAMES);
      problems.push({ at: entry.keyAt, path: entry.key, message });
    }
  }
  const read = <N extends keyof typeof SECTIONS>(name: N): z.output<(typeof SECTIONS)[N]> => {
    const node = get(root, name) ?? locate({}, DEFAULT);
    const result = validate(SECTIONS[name], node, name);
    problems.push(...result.problems);
    return (result.value ?? SECTIONS[name].parse({})) as z.output<(typeof SECTIONS)[N]>;
  };
  const sections = {
    ...{ node: read('node'), nodes: read('nodes') },
    ...{ database: read('database'), genesis: read('genesis') },
  };
  if (isFaulty('genesis', problems)) return { sections, problems };
  const { create, file, sha256 } = sections.genesis;
  const genesisAt = get(root, 'genesis')?.at ?? root.at;
  if (create && (file ?? sha256) !== undefined) {
    const message = 'create makes its own file; leave out file and sha256';
    problems.push({ at: genesisAt, path: 'genesis', message });
  }
  if (!create && (file === undefined || sha256 === undefined)) {
    const message = 'needs create: true, or file and sha256';
    problems.push({ at: genesisAt, path: 'genesis', message });
  }
  return { sections, problems };
};

const checkLine = (line: Line, actors: Actors, problems: Problem[]): CheckedLine | undefined => {
  if (line.kind === 'group') {
    const children = line.children.flatMap((child) => checkLine(child, actors, problems) ?? []);
    const schema = (line.path === '' ? superviseSection : groupLine).omit({ children: true });
    const result = validate(schema, line.settings, line.path === '' ? 'supervise' : line.path);
    problems.push(...result.problems);
    if (result.value === undefined) return undefined;
    return { kind: 'group', line, settings: result.value as GroupSettings, children };
  }
  const checked = validate(actorLine, line.settings, line.path);
  problems.push(...checked.problems);
  const actor = get(line.settings, 'actor');
  const name = String(actor?.type === 'scalar' ? actor.value : '');
  const known = actors.get(name);
  if (known === undefined) return undefined;
  if (!known.ok) {
    problems.push({ at: actor?.at ?? line.at, path: `${line.path}.actor`, message: known.error });
    return undefined;
  }
  const written = get(line.settings, 'config') ?? locate({}, line.at);
  const config = validate(known.value.schema, written, `${line.path}.config`);
  problems.push(...config.problems);
  if (checked.value === undefined || config.problems.length > 0) return undefined;
  const { module } = known.value;
  return { kind: 'actor', line, settings: checked.value, config: config.value, module };
};

/** Every actor below a line, with the path of the thread that it lives on. */
const viewsOf = (checked: CheckedLine, above?: string): ActorView[] => {
  const { line, settings } = checked;
  const { at = above } = settings;
  if (checked.kind === 'group') return checked.children.flatMap((child) => viewsOf(child, at));
  const { config } = checked;
  const where = at === undefined ? {} : { at };
  const branch = line.path.split('.').slice(0, -1);
  const { actor, pool } = checked.settings;
  if (pool !== undefined) {
    const inside = [...branch, line.name];
    return membersOf(line.name, pool).map(({ name, thread }) => {
      const own = [...inside, name].join('.');
      const host = thread === 'own' ? own : [...inside, thread].join('.');
      return { path: own, name, actor, branch: inside, config, thread: host, ...where };
    });
  }
  const given = checked.settings.thread;
  const thread = given === 'own' ? line.path : hostOf(line.path, given);
  return [{ path: line.path, name: line.name, actor, branch, config, thread, ...where }];
};

/** Resolves indirect sharing: if an actor's host itself runs on another actor's thread, the actor runs there too. */
const withHomes = (views: readonly ActorView[]): ActorView[] => {
  const homes = new Map(views.map((view) => [view.path, view.thread]));
  return views.map((view) => ({ ...view, thread: homes.get(view.thread) ?? view.thread }));
};

const viewOf = (
  file: string,
  cwd: string,
  sections: Sections,
  document: Located,
  root: CheckedLine,
): TopologyView => {
  const dataDir = path.resolve(cwd, sections.node.dataDir);
  const { create, file: given, sha256 } = sections.genesis;
  const genesisFile = given === undefined ? path.join(dataDir, 'genesis.json') : given;
  const absolute = path.resolve(cwd, file);
  return {
    file: absolute,
    node: { name: sections.node.name, dataDir },
    genesis: {
      create,
      file: path.resolve(path.dirname(absolute), genesisFile),
      sha256: sha256 ?? '',
    },
    database: { url: sections.database.url },
    sections: Object.fromEntries(
      ACTOR_SECTIONS.map((name) => [name, plain(get(document, name)) ?? {}] as const),
    ),
    actors: withHomes(viewsOf(root)),
  };
};

/** Checks the content of a topology file; `file` is what messages call it. */
export const loadText = async (
  file: string,
  content: string,
  options: LoadOptions = {},
): Promise<Result<Topology, readonly Problem[]>> => {
  const { root: parsed, problems } = parseYaml(file, content);
  if (problems.length > 0) return err(sortProblems(problems));
  if (parsed.type !== 'map') {
    const message = 'expected the sections node, bus, database, genesis and supervise';
    return err([{ at: parsed.at, path: '', message }]);
  }
  const actorsRoot = options.actorsRoot ?? ACTORS_ROOT;
  const flags = flagSettings(options.set ?? []);
  const settings = [...environmentSettings(options.env ?? {}), ...flags.settings];
  const owners = await loadActors(actorsRoot, ACTOR_SECTIONS);
  const applied = applyToSections(parsed, settings, (name) => sectionShape(name, owners));
  const document = applied.root;
  const { tree, problems: expansion, unused } = expandTree(document);
  const actors = await loadActors(actorsRoot, actorsNamed(tree));
  const shapeOfActor = (name: string): Shape | undefined => {
    const known = actors.get(name);
    return known?.ok ? known.value.shape : undefined;
  };
  const found = [...flags.problems, ...applied.problems, ...expansion];
  const option = options.option && settingOfOption(options.option, tree, document);
  if (option?.ok === false) found.push(option.error);
  const [outer, inner] = [true, false].map((isOuter) =>
    applied.rest.filter(({ at }) => (at.origin === 'env') === isOuter),
  );
  const ofLines = [...outer!, ...(option?.ok ? [option.value] : []), ...inner!];
  found.push(...applyToLines(tree, ofLines, shapeOfActor));
  const { sections, problems: inSections } = checkSections(document);
  found.push(...inSections, ...checkLines(tree));
  const phases = SECTIONS.node.shape.shutdown.safeParse(
    plain(get(get(document, 'node'), 'shutdown')),
    { jitless: true },
  );
  if (phases.success) found.push(...checkPhases(tree, phases.data));
  const checked = checkLine(tree, actors, found);
  if (checked?.kind !== 'group' || found.length > 0)
    return err(withForm(sortProblems(found), options.option));
  const places = checkPlaces(checked, document, sections);
  const absolute = path.resolve(options.cwd ?? process.cwd(), file);
  places.push(...(await checkMailboxes(checked, document)));
  places.push(...(await checkDeciders(checked, absolute)));
  if (options.everyNode !== true) places.push(...checkName(document, sections));
  if (places.length > 0) return err(sortProblems(places));
  const whole = viewOf(file, options.cwd ?? process.cwd(), sections, document, checked);
  const views = viewsOfNodes(whole, sections);
  const late = views.flatMap((one) =>
    checkActors(({ check }) => check?.(one), tree, document, actors),
  );
  if (late.length > 0) return err(sortProblems(late));
  const view = views.length === 1 ? views[0]! : whole;
  const { logLevel, threads } = sections.node;
  const warnings = (): readonly Problem[] => [
    ...unused,
    ...nameWarnings(document, sections),
    ...poolWarnings(checked),
    ...problemsAt(sectionUrlWarnings(sections), tree, document),
    ...checkActors(({ warn }) => warn?.(view, threads), tree, document, actors),
  ];
  const notes = [...actors.values()].flatMap((one) => (one.ok && one.value.note?.(view)) || []);
  return ok({ view, logLevel, root: checked, warnings, notes, sections, document });
};

/** Some sections belong to an actor. */
const sectionShape = (name: string, owners: Actors): Shape | undefined => {
  const known = owners.get(name);
  if (known?.ok) return known.value.shape;
  const schema = Object.hasOwn(SECTIONS, name)
    ? SECTIONS[name as keyof typeof SECTIONS]
    : undefined;
  return schema && shapeOf(schema);
};

/** Reads and checks a topology file. */
export const loadTopology = async (
  file: string,
  options: LoadOptions = {},
): Promise<Result<Topology, readonly Problem[]>> => {
  // This fails if the working folder has been removed, which is no fault of the file.
  const absolute = path.resolve(options.cwd ?? process.cwd(), file);
  try {
    return await loadText(file, textOf(readNamed(absolute)), options);
  } catch (fault) {
    const code = (fault as NodeJS.ErrnoException).code;
    if (code === undefined) throw fault;
    const words: { readonly [code: string]: string } = {
      ENOENT: 'there is no such file',
      EISDIR: 'is a folder, not a topology file',
      EACCES: 'cannot be read: permission denied',
    };
    const at: SourceLocation = { origin: 'file', source: file, line: 0, column: 0 };
    return err([{ at, path: '', message: words[code] ?? `cannot be read: ${code}` }]);
  }
};
