/**
 * Keeps a note on disk of each change from before it is made until the audit log has its entry, so that neither a restart of the API
 * nor the end of the node loses the entry. A note is a file of JSON lines, and its last complete line counts.
 */
import { appendFile, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { syncFolderAsync } from '#native/disk.ts';
import { makeFolderAsync } from '#native/folders.ts';
import type { IoPort } from '#runtime/actor.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import { withoutSecrets } from '#runtime/topology/secrets.ts';
import { OUTCOMES } from '../../audit/protocol.ts';
import type { ApiCall } from './calls.ts';

const NAME = /^\d{15}-[\da-f-]{36}$/;

/** No function rejects, because a disk that refuses must not stop a change. */
export type Journal = {
  /** Returns the calls that earlier incarnations have left, the oldest first. */
  readonly left: () => Promise<readonly ApiCall[]>;
  /** Resolves when the call's note is on disk. It does nothing for a call without a note. */
  readonly write: (call: ApiCall) => Promise<void>;
  readonly remove: (note: string) => void;
  /** Finishes the writes. The notes then belong to the next incarnation. */
  readonly close: () => Promise<void>;
};

const lineOf = (call: ApiCall): string =>
  `${JSON.stringify(call, (_, value: unknown) => (typeof value === 'string' ? withoutSecrets(value) : value))}\n`;

/** What an entry is made from. A call without it would crash the API at every start. */
const noted = z.looseObject({
  ...{ atMs: z.number(), requestId: z.string(), address: z.string(), method: z.string() },
  ...{ route: z.string(), path: z.string(), targets: z.array(z.string()).optional() },
  ...{ outcome: z.enum(OUTCOMES), reason: z.string(), note: z.string().regex(NAME) },
  identity: z.looseObject({ name: z.string(), role: z.string() }),
});

const callsIn = (text: string): readonly ApiCall[] =>
  text.split('\n').flatMap((line) => {
    try {
      const call: unknown = JSON.parse(line);
      return noted.safeParse(call).success ? [call as ApiCall] : [];
    } catch {
      return []; // A crash or a full disk has cut the line short.
    }
  });

type Port = Pick<IoPort<never>, 'dataDir' | 'system' | 'log'>;

export const openJournal = ({ dataDir, system, log }: Port): Journal => {
  const folder = join(dataDir, 'calls');
  /** The last step for each note that has one under way. */
  const steps = new Map<string, Promise<void>>();
  let isClosed = false;
  /** On a node without an audit log, nothing would ever remove the notes. */
  let hasLog: boolean | undefined;
  const warn = (fault: unknown): void =>
    log('warn', 'the note of a call for the audit log cannot be used', { fault: String(fault) });
  const inTurn = async (note: string, step: (file: string) => Promise<void>): Promise<void> => {
    if (isClosed) return;
    const before = steps.get(note) ?? Promise.resolve();
    const last = before.then(() => step(join(folder, note))).catch(warn);
    steps.set(note, last);
    await last;
    if (steps.get(note) === last) steps.delete(note);
  };
  const read = async (note: string): Promise<readonly ApiCall[]> => {
    const calls = callsIn(await readFile(join(folder, note), 'utf8'));
    if (calls.length === 0) await rm(join(folder, note));
    return calls.slice(-1);
  };
  return {
    left: async () => {
      const names = await readdir(folder).catch((fault: NodeJS.ErrnoException) => {
        if (fault.code !== 'ENOENT') warn(fault);
        return [];
      });
      const calls: ApiCall[] = [];
      for (const note of names.filter((name) => NAME.test(name)).sort()) {
        await read(note).then((found) => calls.push(...found), warn);
      }
      return calls;
    },
    write: async (call) => {
      if (call.note === undefined) return;
      await inTurn(call.note, async (file) => {
        hasLog ??= actorNodes(await system.tree()).some(({ actor }) => actor === 'audit');
        if (!hasLog) return;
        const made = await makeFolderAsync(folder);
        await appendFile(file, lineOf(call), { mode: 0o600, flush: true });
        await syncFolderAsync(folder);
        if (made !== undefined) await syncFolderAsync(dataDir);
      });
    },
    remove: (note) => void inTurn(note, (file) => rm(file, { force: true })),
    close: async () => {
      isClosed = true;
      await Promise.all(steps.values());
    },
  };
};
