/** Reads the rule file at the start and then polls it, because a file watch misses changes by some editors and mounts. */

import { constants, readFile } from 'node:fs/promises';
import { isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';
import { crypto } from '#native/crypto.ts';
import { readNamed } from '#native/named-read.ts';
import { hex } from '#proto/bytes.ts';
import { textOf } from '#proto/text.ts';
import type { Io, IoPort } from '#runtime/actor.ts';
import type { RulesConfig } from './config.ts';
import type { Self } from './core.ts';

type Commands = Record<never, never>;

/** A named pipe without a writer would otherwise hold a thread of Node's pool for good. */
const AT_ONCE = { flag: constants.O_RDONLY | constants.O_NONBLOCK };

export const pathOf = (file: string): string =>
  isAbsolute(file) ? file : fileURLToPath(new URL(`../../config/${file}`, import.meta.url));

const said = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

/**
 * Returns a function that polls the file once. A change is delivered only after two consecutive polls have read the same text. A
 * half-written file that ends within a rule's conditions is valid, and that rule would flag ordinary traffic.
 */
export const lookerAt = (
  path: string,
  port: Pick<IoPort<Self>, 'deliver'>,
): (() => Promise<void>) => {
  let before: Uint8Array | undefined;
  let delivered: Uint8Array | undefined;
  let complained = false;
  return async (): Promise<void> => {
    try {
      const bytes = before === undefined ? readNamed(path) : await readFile(path, AT_ONCE);
      const isSteady = before === undefined || bytes.equals(before);
      before = bytes;
      if (isSteady && (delivered === undefined || !bytes.equals(delivered))) {
        const sha256 = hex(crypto.sha256(bytes));
        if (port.deliver({ kind: 'file', text: textOf(bytes), sha256 })) delivered = bytes;
      }
      complained = false;
    } catch (cause) {
      // A file that appears after the start may be half written too.
      before ??= new Uint8Array(0);
      if (complained) return;
      complained = port.deliver({ kind: 'unreadable', reason: `${path}: ${said(cause)}` });
    }
  };
};

export const io: Io<RulesConfig, Self, Commands> = async (config, port) => {
  const look = lookerAt(pathOf(config.file), port);
  await look();
  let looking = false;
  const timer = setInterval(() => {
    if (looking) return;
    looking = true;
    void look().finally(() => {
      looking = false;
    });
  }, config.reloadEveryMs);
  timer.unref();
  return { commands: {}, close: () => clearInterval(timer) };
};
