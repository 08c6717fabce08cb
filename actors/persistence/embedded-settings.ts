/** Settings for the embedded PostgreSQL, which has one client and shares its process with the rest of the node. */
import { setFlagsFromString } from 'node:v8';
import { PGlite } from '@electric-sql/pglite';

/** The buffers are small, because PostgreSQL touches all of them within minutes and the system's page cache holds the files too. */
const SHARED_BUFFERS = '16MB';

export const START_PARAMETERS: readonly string[] = [
  ...PGlite.defaultStartParams,
  ...['-c', `shared_buffers=${SHARED_BUFFERS}`],
];

/**
 * These flags make V8 compile WebAssembly only once, with its baseline compiler. Optimising PostgreSQL's hot functions
 * costs a second of CPU time and 300 MiB, and makes a projector that writes a few blocks a second only 15 % faster. The
 * flags apply to all WebAssembly that this process compiles afterwards, but we use no other.
 */
export const COMPILED_ONCE: readonly string[] = ['--no-wasm-tier-up', '--no-wasm-dynamic-tiering'];

export const compileOnce = (): void => {
  for (const flag of COMPILED_ONCE) setFlagsFromString(flag);
};
