/** Validates a child that a program has declared, and fills in the defaults. */
import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import type { ActorOptions, ChildOptions, GroupOptions } from './child-options.ts';
import type { Durable } from './durable/keeping.ts';
import { poolOf } from './pool-spec.ts';
import {
  type ActorSpec,
  type ChildSpec,
  PHASE_DEFAULT,
  type ShutdownPhase,
  type SupervisorSpec,
} from './spec.ts';
import { actorLine, groupLine, kept } from './topology/schema.ts';

export const parsed = <S extends z.ZodType>(
  schema: S,
  value: unknown,
  where: string,
): z.output<S> => {
  const result = schema.safeParse(value, { jitless: true });
  if (result.success) return result.data;
  throw new TypeError(`${where}: ${z.prettifyError(result.error)}`);
};

/** Built from parts, because the bundler replaces this expression with the module's URL wherever it appears in a source. */
const HERE = ['import', 'meta', 'url'].join('.');

/** Node does not run TypeScript from packages, so a bare name that ends in `.ts` also counts as a relative file. */
const RELATIVE = /^\.{1,2}\/|^[^/#:][^:]*\.ts$/;

const SOURCE = /^(file:.*\.[cm]?)ts$/;

/** Falls back to the compiled file, because a compiler renames files but leaves the text in `new URL(...)` unchanged. */
const asCompiled = (url: string): string => {
  if (!SOURCE.test(url) || existsSync(new URL(url))) return url;
  const compiled = url.replace(SOURCE, '$1js');
  return existsSync(new URL(compiled)) ? compiled : url;
};

/** Rejects a relative path. It would be resolved against this package, where the importing threads have their entry point. */
const moduleOf = (module: URL | string, where: string): string => {
  if (module instanceof URL) return asCompiled(module.href);
  if (typeof module !== 'string') {
    const example = `new URL('./file.ts', ${HERE})`;
    throw new TypeError(
      `${where}: expected a module, such as ${example}, but got ${typeof module}`,
    );
  }
  // `require.resolve` returns a path, not a URL, so a # or % in it is part of a file name.
  if (module.startsWith('/') && existsSync(module)) return pathToFileURL(module).href;
  if (!RELATIVE.test(module)) return asCompiled(module);
  throw new TypeError(
    `${where}: the module ${module} is relative; write new URL('${module}', ${HERE})`,
  );
};

/** Parsed separately, because the error of a union schema would not say what is wrong. */
const durableOf = (given: true | Partial<Durable>, where: string): Durable =>
  parsed(kept, given === true ? {} : given, `${where}.durable`);

const deciderOf = (decider: URL | string | undefined, where: string): { decider?: string } =>
  decider === undefined ? {} : { decider: moduleOf(decider, where) };

const actorOf = (options: ActorOptions, where: string): ChildSpec => {
  const { module, actor = options.name, config = {}, durable = false, ...given } = options;
  const { decider, ...members } = given.pool ?? {};
  const line = given.pool === undefined ? given : { ...given, pool: members };
  const checked = parsed(actorLine, { ...line, actor }, where);
  const { at, passivateMs, pool, significant, config: _, durable: __, ...rest } = checked;
  const spec: ActorSpec = {
    kind: 'actor',
    ...rest,
    module: moduleOf(module, where),
    config,
    rawConfig: true,
    ...(at === undefined ? {} : { at }),
    ...(durable === false ? {} : { durable: durableOf(durable, where) }),
    ...(significant ? { significant } : {}),
    ...(passivateMs === undefined ? {} : { passivateMs }),
  };
  if (pool === undefined) return spec;
  const { by, ...shape } = pool;
  const asked = deciderOf(decider, `${where}.pool`);
  return poolOf(spec, { ...shape, ...asked, ...(by === undefined ? {} : { by }) });
};

/** `position` names a child that has no name. */
export const childOf = (options: ChildOptions, above: string, position = 'child'): ChildSpec => {
  const name = options?.name ?? position;
  const where = above === '' ? name : `${above}.${name}`;
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`${where}: expected an actor or a group, not ${String(options)}`);
  return 'children' in options ? groupOf(options, where) : actorOf(options, where);
};

export const groupOf = (options: GroupOptions, where: string): SupervisorSpec => {
  const { children, decider, ...line } = options;
  const {
    children: _,
    decider: __,
    at,
    ...checked
  } = parsed(groupLine, { ...line, children: [{}] }, where || 'root');
  if (!Array.isArray(children))
    throw new TypeError(`${where || 'root'}: \`children\` must be an array of actors and groups`);
  const specs = children.map((child, k) => childOf(child, where, `children[${k}]`));
  const asked = deciderOf(decider, where || 'root');
  return {
    ...{ kind: 'supervisor', ...checked, ...asked, children: specs },
    ...(at === undefined ? {} : { at }),
  };
};

/** Rejects `at` in a system that has no other nodes. */
export const checkAlone = (spec: ChildSpec): void => {
  if (spec.at !== undefined) {
    throw new TypeError(`${spec.name}: there is no other node, but it is to run at ${spec.at}`);
  }
  if (spec.kind === 'supervisor') spec.children.forEach(checkAlone);
};

/** Each thread imports its actor's module. A module that starts a system containing itself would spawn threads forever. */
export const checkNotImporting = (spec: ChildSpec, importing: readonly string[]): void => {
  if (spec.kind === 'supervisor') {
    for (const child of spec.children) checkNotImporting(child, importing);
  } else if (importing.includes(spec.module)) {
    throw new TypeError(
      `${spec.name}: importing ${spec.module} starts the system again on the actor's thread; put startSystem under if (isMainThread)`,
    );
  }
};

/** A child started at run time runs on the node that starts it. */
export const checkHere = (spec: ChildSpec): void => {
  if (spec.at !== undefined) {
    throw new TypeError(`${spec.name}: it runs on the node that starts it, so leave out \`at\``);
  }
  if (spec.kind === 'supervisor') spec.children.forEach(checkHere);
};

/** An actor whose phase does not exist would never drain. */
export const checkPhases = (spec: ChildSpec, phases: readonly ShutdownPhase[]): void => {
  if (spec.kind === 'supervisor') {
    for (const child of spec.children) checkPhases(child, phases);
    return;
  }
  const names = phases.map((phase) => phase.name);
  if (names.includes(spec.phase ?? PHASE_DEFAULT)) return;
  throw new TypeError(
    `${spec.name}: no phase ${spec.phase ?? PHASE_DEFAULT} in shutdown, which has ${names.join(', ')}`,
  );
};
