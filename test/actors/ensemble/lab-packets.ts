/** A capture of the lab through the product's own path, and what the filters of its explanations select in it. */
import { readFileSync } from 'node:fs';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { BATCH_MAX } from '#proto/flow-batch.ts';
import type { JsonObject } from '#proto/json.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { captureOf, type LabPacket } from '#test/lab/packet.ts';
import { make, scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { openChain, type Told } from '../../../bench/detection/chain.ts';

const RULES = readFileSync(`${ROOT}/config/rules.yaml`, 'utf8');

export type Recording = {
  readonly bytes: Uint8Array;
  /** In the order of the capture; the generator says which are of the attack. */
  readonly packets: readonly (LabPacket & { readonly isAttack: boolean })[];
  readonly told: readonly Told[];
};

export const evidenceIn = ({ evidence }: Told): JsonObject =>
  JSON.parse(Buffer.from(evidence).toString());

/** `file`: what the capture is called. Only its first `packetsMax` packets from the attack on are kept. */
export const recordingOf = async (
  name: string,
  variant: number,
  file: string,
  packetsMax: number,
): Promise<Recording> => {
  const scenario = scenarioNamed(name);
  let attack = new Set<LabPacket>();
  const marking = (scene: Scene): void => {
    const before = scene.packets.length;
    scenario.make(scene);
    attack = new Set(scene.packets.slice(before));
  };
  const made = make({ ...scenario, make: marking }, 'development', variant);
  const all = made.packets.toSorted((a, b) => a.timeUs - b.timeUs);
  const kept = all.slice(0, all.findIndex((one) => attack.has(one)) + packetsMax);
  const bytes = captureOf(kept);
  const chain = await openChain({ rules: RULES, ml: false });
  const reader = captureReader(0, BATCH_MAX);
  const batches = [...reader.push(bytes), reader.end().batch];
  for (const [k, batch] of batches.entries()) {
    const end = k === batches.length - 1;
    const head = { epoch: 1, seq: k + 1, capture: `pcap:${file}`, flush: end, end };
    const records = { count: batch?.count ?? 0, packets: batch?.bytes ?? new Uint8Array(0) };
    await chain.push({ kind: 'packets', ...head, ...records }, 0);
  }
  await chain.close();
  const packets = kept.map((one) => ({ ...one, isAttack: attack.has(one) }));
  return { bytes, packets, told: chain.told };
};
