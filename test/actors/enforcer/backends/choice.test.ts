import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { backendOf } from '#actors/enforcer/backends/choice.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

test('a timeout that is longer than a timer of Node lets a call to the firewall finish', async () => {
  const { path: folder, remove } = temporaryFolder('choice-');
  onTestFinished(remove);
  // With a network namespace every call goes through `ip`, so this stub keeps the calls away from the kernel.
  writeFileSync(path.join(folder, 'ip'), '#!/bin/sh\n', { mode: 0o755 });
  vi.stubEnv('PATH', folder);
  onTestFinished(() => void vi.unstubAllEnvs());
  const config = { backend: 'nftables', failsafePorts: [], netns: path.basename(folder) };
  const backend = await backendOf({ ...config, firewallTimeoutMs: 2 ** 31 - 1 } as never, () => 0);
  expect(await backend.probe()).toEqual({ ok: true, value: undefined });
});
