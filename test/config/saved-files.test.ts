/** Rules and secrets, in the forms in which Notepad and PowerShell save them. */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { readToken } from '#actors/api/accounts/operator-token.ts';
import { secretIn } from '#actors/notify/channels/channel.ts';
import { loginIn } from '#actors/notify/channels/email.ts';
import type { Self } from '#actors/rules/core.ts';
import { lookerAt } from '#actors/rules/io.ts';
import { judgeAgain } from '#actors/rules/judge-again-task.ts';
import { passwordIn } from '#native/postgres.ts';
import { saslOf } from '#runtime/bus/kafka/credentials.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder('cybermesh-saved-');
afterAll(folder.remove);

describe.each(['utf8', 'utf16le'] as const)(
  'with a byte-order mark and CRLF, in %s',
  (encoding) => {
    const saved = (text: string): string => {
      const file = path.join(folder.path, encoding);
      writeFileSync(file, `\uFEFF${text}\n`.replaceAll('\n', '\r\n'), { encoding, mode: 0o600 });
      return file;
    };

    test('a secret is what was typed', () => {
      const secret = 'Grüße';
      const passwordFile = saved(secret);
      const sasl = { mechanism: 'plain', username: 'u', passwordFile, passwordEnv: '' } as const;
      expect(passwordIn(passwordFile)).toBe(secret);
      expect(saslOf('bus', sasl, {})?.password).toBe(secret);
      expect(secretIn('secretFile', passwordFile)).toBe(secret);
      expect(loginIn(saved(`user\n${secret}`))).toEqual({ user: 'user', pass: secret });
      expect(readToken(saved('t'.repeat(32)))).toBe('t'.repeat(32));
    });

    test('the rules are the same, and replay knows their file by its hash', async () => {
      const text = readFileSync(`${ROOT}/config/rules.yaml`, 'utf8');
      const file = saved(text.trimEnd());
      const sha256 = createHash('sha256').update(readFileSync(file)).digest('hex');
      const delivered: Self[] = [];
      await lookerAt(file, { deliver: (message) => delivered.push(message) > 0 })();
      expect(delivered).toEqual([{ kind: 'file', text, sha256 }]);
      // The window's facts are checked last, after the file has been accepted.
      expect(judgeAgain(file, sha256, {}, 'ddos')).toMatchObject({
        error: expect.stringContaining('recorded less of the window'),
      });
    });
  },
);
