/** Runs log files through their reader and the whole detection chain, without threads. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { onTestFinished } from 'vitest';
import { openChain } from '../../../bench/detection/chain.ts';
import { ROOT, temporaryFolder } from '../node/processes.ts';
import { telemetryReader } from './telemetry-reader.ts';

/** File contents by file name. The first file is configured as the telemetry source. */
export type Logs = { readonly [file: string]: string };

export const logFolder = (): string => {
  const folder = temporaryFolder('telemetry-');
  onTestFinished(folder.remove);
  return folder.path;
};

/** Returns the path of the source. */
export const writeLogs = (folder: string, logs: Logs): string => {
  for (const [name, text] of Object.entries(logs)) writeFileSync(path.join(folder, name), text);
  return path.join(folder, Object.keys(logs)[0]!);
};

export const judgedLog = async (kind: string, logs: Logs) => {
  const folder = logFolder();
  const source = { kind, path: writeLogs(folder, logs), follow: false };
  const reader = await telemetryReader(folder, source);
  const rules = readFileSync(`${ROOT}/config/rules.yaml`, 'utf8');
  const chain = await openChain({ rules, ml: false });
  const batches: Parameters<typeof chain.push>[0][] = [];
  await reader.read(({ epoch, batch, fileEnd, end }) => {
    const seq = batches.length + 1;
    batches.push({ kind: 'rows', epoch, seq, capture: kind, flush: fileEnd, end, ...batch });
    return 'on';
  });
  for (const batch of batches) await chain.push(batch, 0);
  await reader.adapter.close?.();
  await chain.close();
  const { counters, log } = reader;
  return { incidents: chain.told.map(({ payload }) => payload), counters, log };
};
