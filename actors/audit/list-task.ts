/**
 * The pool task that reads entries for display (protocol.ts). It parses whole files of JSON, so it does not run on an actor's
 * thread.
 */
import path from 'node:path';
import type { Sealed } from './entry.ts';
import { newest } from './reading.ts';

export type ListTask = {
  /** The node's data folder. */
  readonly dataDir: string;
  /** Only entries before this sequence number; 0 begins with the newest. */
  readonly before: number;
  readonly limit: number;
};

/** Returns the entries, newest first. */
const listTask = ({ dataDir, before, limit }: ListTask): Promise<readonly Sealed[]> => {
  const all = { who: '', via: '', action: '', target: '', outcome: '' };
  return newest(path.join(dataDir, 'audit'), { ...all, before, limit });
};

export default listTask;
