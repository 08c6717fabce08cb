/** Later batches overwrite the memory of decided ones, so a reference to it would put other traffic into the evidence. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { config } from '#actors/ensemble/config.ts';
import { ensembleCore, type Self } from '#actors/ensemble/core.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { crypto } from '#native/crypto.ts';
import { GRANULE_BYTES } from '#proto/buffer-pool.ts';
import { BATCH_MAX } from '#proto/flow-batch.ts';
import { recorder } from '#runtime/recorder.ts';
import { captureOf } from '#test/lab/packet.ts';
import { make, scenarioNamed } from '#test/lab/scenarios.ts';
import { openChain, type Tell } from '../../../bench/detection/chain.ts';

const rules = readFileSync(new URL('../../../config/rules.yaml', import.meta.url), 'utf8');

const largeBuffersIn = (value: unknown): ArrayBufferLike[] => {
  if (typeof value !== 'object' || value === null) return [];
  if (ArrayBuffer.isView(value))
    return value.buffer.byteLength < GRANULE_BYTES ? [] : [value.buffer];
  const parts = value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
  return parts.flatMap(largeBuffersIn);
};

test('a flood passes through a few buffers, and the ensemble keeps none of a decided batch', async () => {
  const core = ensembleCore(crypto);
  const state = core.init(config.parse({}));
  const seen = { sent: [] as ArrayBufferLike[], pending: [] as ArrayBufferLike[], kept: 0 };
  const watch = (message: Tell): void => {
    core.step(state, message as Self, recorder(), 0);
    if (state.pending.length === 0) seen.kept += largeBuffersIn(state.deciding).length;
    if (message.kind !== 'batch') return;
    seen.sent.push(...largeBuffersIn(message));
    seen.pending.push(...largeBuffersIn(state.pending.at(-1)));
  };
  const chain = await openChain({ rules, ml: true, watch });
  const capture = captureOf(make(scenarioNamed('http-flood'), 'development', 1).packets);
  for (const [k, { count, bytes }] of captureReader(0, BATCH_MAX).push(capture).entries()) {
    const head = {
      epoch: 1,
      seq: k + 1,
      capture: 'pcap',
      isRecorded: true,
      flush: false,
      end: false,
    };
    await chain.push({ kind: 'packets', ...head, count, packets: bytes }, 0);
  }
  await chain.close();
  expect(chain.told.length).toBeGreaterThan(0);
  expect(seen.kept).toBe(0);
  expect(new Set(seen.sent).size).toBeLessThan(seen.sent.length / 3);
  expect(new Set(seen.pending).size).toBeLessThan(seen.pending.length / 3);
});
