import { cpSync, mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import { config } from '#actors/signer/config.ts';
import { io } from '#actors/signer/io.ts';
import type { Self } from '#actors/signer/messages.ts';
import { writeKeyPair } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { decodeAnomaly } from '#proto/wire/anomaly.ts';
import type { IoPort } from '#runtime/actor.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { portOf } from '#test/kit/chain/executor-host.ts';
import { detection } from './incidents.ts';

const START_MS = 1_800_000_000_000;

const port = (folder: string) => {
  const delivered: Self[] = [];
  const given = {
    deliver: (message: Self): boolean => delivered.push(message) > 0,
    dataDir: folder,
    node: { dataDir: folder },
  };
  return { delivered, port: given as unknown as IoPort<Self> };
};

const newFolder = (): string => {
  const folder = mkdtempSync(path.join(tmpdir(), 'signer-io-'));
  mkdirSync(path.join(folder, 'keys'));
  writeKeyPair(path.join(folder, 'keys', 'detector.pem'));
  return folder;
};

test('detections that arrive together are accepted in their order and wait after a restart', async () => {
  const folder = newFolder();
  const first = port(folder);
  const adapter = await io(config.parse({}), first.port);
  await adapter.commands.load({});
  const sinceMs = START_MS - 1_000;
  const accepts = [1, 2, 3].map((n) =>
    adapter.commands.accept({ detection: detection(n), epoch: 1, seq: n, room: true, sinceMs }),
  );
  await Promise.all(accepts);
  expect(first.delivered.map(({ kind }) => kind)).toEqual([
    'loaded',
    'accepted',
    'accepted',
    'accepted',
  ]);
  await adapter.close?.();

  const second = port(folder);
  const again = await io(config.parse({}), second.port);
  await again.commands.load({});
  const [loaded] = second.delivered;
  if (loaded?.kind !== 'loaded') throw new Error(`got ${loaded?.kind}`);
  expect(loaded.publishedMs).toBeUndefined();
  expect(loaded.waiting.map(({ seq }) => seq)).toEqual([1, 2, 3]);
  await again.close?.();
});

test('what is remembered as published is a duplicate until the ledger forgets it', async () => {
  const folder = newFolder();
  const { delivered, port: given } = port(folder);
  const adapter = await io(config.parse({}), given);
  const accept = (sinceMs: number) =>
    adapter.commands.accept({ detection: detection(1), epoch: 1, seq: 1, room: true, sinceMs });
  await accept(0);
  await adapter.commands.finish({ row: 1, fate: 'published', atMs: START_MS });
  await accept(START_MS - 1_000);
  await adapter.commands.prune({ beforeMs: START_MS, countMax: 10 });
  await accept(START_MS - 1_000);
  const outcomes = delivered.map((one) =>
    one.kind === 'accepted' ? one.accepted.outcome : one.kind,
  );
  expect(outcomes).toEqual(['queued', 'finished', 'duplicate', 'queued']);
  await adapter.close?.();
});

test('without its key the signer does not start, and says which file is missing', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'signer-io-'));
  expect(() => io(config.parse({}), port(folder).port)).toThrow(/detector\.pem/);
});

test('a signer that has ended while writes were waiting stores them and closes in peace', async () => {
  const folder = newFolder();
  const adapter = await io(config.parse({}), { ...port(folder).port, deliver: () => false });
  const accept = { detection: detection(1), epoch: 1, seq: 1, room: true, sinceMs: START_MS };
  const accepting = adapter.commands.accept(accept);
  await Promise.all([adapter.close?.(), accepting]);
  const second = port(folder);
  const again = await io(config.parse({}), second.port);
  await again.commands.load({});
  expect(second.delivered).toMatchObject([{ kind: 'loaded', waiting: [{ seq: 1 }] }]);
  await again.close?.();
});

/** Starts a signer on the folder, and returns the nonce of its first detection. */
const firstNonceIn = async (folder: string, n: number): Promise<string> => {
  const { delivered, port: given } = port(folder);
  const { commands, close } = await io(config.parse({}), given);
  await commands.load({});
  const { instance } = delivered[0] as Extract<Self, { kind: 'loaded' }>;
  await commands.accept({ detection: detection(n), epoch: 1, seq: 1, room: true, sinceMs: 0 });
  await commands.sign({ row: 1, release: { tsMs: START_MS, instance, counter: 0 } });
  await close?.();
  const anomaly = decodeAnomaly((delivered.at(-1) as Extract<Self, { kind: 'signed' }>).anomaly);
  if (!anomaly.ok) throw new Error(anomaly.error.code);
  return hex(anomaly.value.nonce);
};

test('detectors on copies of one data folder that sign in the same millisecond use different nonces', async () => {
  const [folder, copy] = [newFolder(), newFolder()];
  await (await io(config.parse({}), port(folder).port)).close?.();
  cpSync(folder, copy, { recursive: true });
  expect(await firstNonceIn(copy, 2)).not.toBe(await firstNonceIn(folder, 1));
});

test('the signer learns from the genesis for how long its signatures are accepted', async () => {
  const delivered: Self[] = [];
  const genesis = testGenesis({ blockTimeSkewMs: 60_000 });
  const adapter = await io(config.parse({}), portOf(newFolder(), genesis, delivered));
  await adapter.commands.load({});
  expect(delivered).toMatchObject([{ kind: 'loaded', skewMs: 60_000 }]);
  await adapter.close?.();
});
