/** The I/O of the audit actor: the log files and the signing key. */
import { isAbsolute, join } from 'node:path';
import { crypto, readPrivateKey } from '#native/crypto.ts';
import { readGenesis } from '#native/genesis-file.ts';
import { isShortage } from '#native/shortage.ts';
import { hex } from '#proto/bytes.ts';
import { type RoleBook, roleBook } from '#proto/roles.ts';
import type { Io } from '#runtime/actor.ts';
import type { AuditConfig } from './config.ts';
import type { Commands, Self } from './core.ts';
import { hold } from './held.ts';
import { openInbox, UNDELETED } from './letters.ts';
import { openLogFile } from './log-file.ts';
import { signedLine } from './signed-line.ts';

const DISPLACED =
  'another program has changed or removed the newest file of the audit log: the log continues in a new file, and audit verify says whether entries are missing';

const UNREADABLE = 'the oldest file of the audit log cannot be read, so it is deleted later';

const keyFile = (dataDir: string, key: string): string =>
  isAbsolute(key) ? key : join(dataDir, 'keys', key);

export const io: Io<AuditConfig, Self, Commands> = async (config, port) => {
  const keys = readPrivateKey(keyFile(port.node.dataDir, config.key));
  const log = await openLogFile(port.dataDir, config, keys, crypto, (file) =>
    port.log('warn', DISPLACED, { file }),
  );
  const deliver = (message: Self): void => {
    // Each command has one result and few run at a time, so a full mailbox here is a bug rather than overload.
    if (!port.deliver(message))
      throw new Error('the mailbox of audit has no room for its own result');
  };
  const warn = (text: string, fault: unknown): void =>
    port.log('warn', text, { detail: `${fault}` });
  const inbox = openInbox(port.dataDir, port.now, warn);
  let oldFault = '';
  // The entries are on disk, and old files can be deleted after a later write. A restart would only meet the same file again.
  const keepOld = (fault: unknown): undefined => {
    const detail = String(fault);
    if (!isShortage(fault) && detail !== oldFault) port.log('warn', UNREADABLE, { detail });
    oldFault = detail;
  };
  const ownKey = hex(keys.publicKey);
  let roles: RoleBook['roles'] | undefined;
  const isOthers = (key: string): boolean => {
    roles ??= roleBook(readGenesis(port.node.genesis)).roles;
    return key !== ownKey && roles.has(key);
  };
  return {
    commands: {
      hold: ({ lines, places }) => {
        try {
          port.emit('heads_held', hold(port.dataDir, lines, isOthers, crypto));
        } catch (fault) {
          // A crash would lose the entries that wait for the same disk.
          return deliver({ kind: 'unheld', lines, places, detail: String(fault) });
        }
        deliver({ kind: 'held', places });
      },
      look: async () => {
        const letters = await inbox.take();
        if (letters.length > 0) deliver({ kind: 'posted', letters });
      },
      discard: ({ letters }) => inbox.discard(letters),
      open: () => {
        const { lastSeq, tornBytes } = log;
        deliver({ kind: 'opened', node: port.node.name, key: ownKey, lastSeq, tornBytes });
      },
      write: async ({ entries }) => {
        try {
          await log.append(entries);
        } catch (fault) {
          return deliver({ kind: 'refused', detail: (fault as Error).message });
        }
        const { node, seq, at } = entries.at(-1)!;
        const head = signedLine('audit.head.v1', { node, seq, hash: log.hash(), at }, keys);
        const surplus = await log.surplus().catch(keepOld);
        deliver({ kind: 'written', surplus, head });
      },
      forget: ({ upToSeq }) => log.forget(upToSeq).catch((fault) => warn(UNDELETED, fault)),
    },
    close: () => log.close(),
  };
};
