/**
 * The pool task that reads entries for display (protocol.ts). It parses whole files of JSON, so it does not run on an actor's
 * thread.
 */
import type { Sealed } from './entry.ts';
import { newest } from './reading.ts';

export type ListTask = {
  /** The data folder of the audit actor. */
  readonly folder: string;
  /** Only entries before this sequence number; 0 begins with the newest. */
  readonly before: number;
  readonly limit: number;
};

/** Returns the entries, newest first. */
const listTask = ({ folder, before, limit }: ListTask): Promise<readonly Sealed[]> => {
  const all = { who: '', via: '', action: '', target: '', outcome: '' };
  return newest(folder, { ...all, before, limit });
};

export default listTask;
