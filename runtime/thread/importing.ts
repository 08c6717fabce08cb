/** Imports what a program names as its modules, in the forms that compilers leave them in. */
import { importable } from '../own-modules.ts';

const underWay: string[] = [];

/** The modules that this thread is importing for the runtime at this moment. */
export const beingImported = (): readonly string[] => [...underWay];

type Exports = { readonly default?: unknown; readonly __esModule?: unknown };

/** What the module exports by default; undefined if nothing. */
export const defaultOf = async <T>(url: string): Promise<T | undefined> => {
  underWay.push(url);
  try {
    const found = ((await import(importable(url))) as Exports).default as Exports | undefined;
    // Node exposes all exports of a CommonJS module as its default. Compilers mark converted ES modules with `__esModule`.
    return (found?.__esModule === true ? found.default : found) as T | undefined;
  } finally {
    underWay.splice(underWay.indexOf(url), 1);
  }
};

const BY_NODE =
  'Node itself loads the module of an actor. If that needs a test runner or a bundler, ' +
  'compile it first, or start Node with --import tsx';
const NEEDS_TOOLS = [
  'ERR_MODULE_NOT_FOUND',
  'ERR_UNSUPPORTED_DIR_IMPORT',
  'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX',
];

/** Says why a module that the program itself can import may fail for the actor at `path`. Other faults stay as they are. */
export const explained = (fault: unknown, path: string, module: string): unknown => {
  if (!(fault instanceof Error)) return fault;
  const { code = '', url } = fault as { readonly code?: string; readonly url?: string };
  if (!NEEDS_TOOLS.includes(code)) return fault;
  if (code === 'ERR_MODULE_NOT_FOUND' && url === module) {
    const remedy = 'each actor needs a file of its own, in a bundled program too';
    return new TypeError(`${path}: its module ${module} does not exist; ${remedy}`);
  }
  const message = `${path}: ${fault.message}. ${BY_NODE}`;
  const stack = fault.stack?.replace(fault.message, () => message);
  return Object.assign(fault, { message, stack });
};
