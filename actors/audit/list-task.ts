/**
 * The pool task that reads entries for display (protocol.ts). It parses whole files of JSON, so it does not run on an actor's
 * thread.
 */
import path from 'node:path';
import type { Sealed } from './entry.ts';
import { newest } from './reading.ts';

export type ListTask = {
  /** Of the node. */
  readonly dataDir: string;
  /** Number of an entry; 0: from the newest on. */
  readonly before: number;
  readonly limit: number;
};

/** The newest first. Empty where the node has no log. */
const listTask = ({ dataDir, before, limit }: ListTask): Promise<readonly Sealed[]> => {
  const all = { who: '', via: '', action: '', target: '', outcome: '' };
  return newest(path.join(dataDir, 'audit'), { ...all, before, limit });
};

export default listTask;
