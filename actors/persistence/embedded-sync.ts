/**
 * Makes PGlite sync its files, as a PostgreSQL server does. Without that, a power failure leaves some files newer than the
 * write-ahead log. Such a database opens without an error, and then lacks rows or shows them twice.
 */
import { fsyncSync } from 'node:fs';
import type { Extension } from '@electric-sql/pglite';

/** They override PGlite's `-F`. The default method for the log is fdatasync, which Emscripten ignores. */
export const SYNCED_PARAMETERS: readonly string[] = [
  ...['-c', 'fsync=on'],
  ...['-c', 'wal_sync_method=fsync'],
];

/** The part of Emscripten's file system for Node that is needed here. `nfd` is the real descriptor of a file. */
type NodeFiles = {
  readonly stream_ops: { fsync?: (stream: { readonly nfd: number }) => number };
  /** Converts an error of Node to the errno that PostgreSQL sees. */
  readonly tryFSOperation: (operation: () => void) => void;
};

type Loaded = { readonly FS: { readonly filesystems: { readonly NODEFS: NodeFiles } } };

/** Emscripten passes fsync on to a file system that has this operation, but the one for Node lacks it. */
const addFsync = ({ FS }: Loaded): void => {
  const { NODEFS } = FS.filesystems;
  NODEFS.stream_ops.fsync = ({ nfd }) => {
    NODEFS.tryFSOperation(() => fsyncSync(nfd));
    return 0;
  };
};

export const syncing: Extension = {
  name: 'syncing',
  setup: async (_database, options) => ({
    emscriptenOpts: { ...options, preRun: [...options.preRun, addFsync] },
  }),
};
