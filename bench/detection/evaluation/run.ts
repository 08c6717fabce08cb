/** Runs a file through the product's detection chain, from bytes to incidents, in capture time. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Account, uselessness } from '#actors/telemetry/account.ts';
import { config as telemetryConfig } from '#actors/telemetry/config.ts';
import type { SourceBatch } from '#actors/telemetry/core.ts';
import type { DateOrder } from '#actors/telemetry/flows/times.ts';
import type { FileSource } from '#actors/telemetry/inspect.ts';
import { recordingReading } from '#actors/telemetry/opening.ts';
import { fileReading } from '#actors/telemetry/reading.ts';
import type { Reporter, Step } from '#actors/telemetry/step.ts';
import { FLOW, PACKET, recordsOf } from '#proto/flow-batch.ts';
import { type ChainOptions, openChain, type Tell, type Told } from '../chain.ts';
import { type Clock, newClock, tick } from './clock.ts';
import { type FlowVote, flowVotes } from './flow-votes.ts';
import { type Queue, queuesIn, type Say } from './folder.ts';
import { incidentsOf, type Sighted } from './incidents.ts';

const RULES = readFileSync(
  fileURLToPath(new URL('../../../config/rules.yaml', import.meta.url)),
  'utf8',
);
/** A live source delivers a partial batch after this delay (`telemetry.batchDelayMs`). */
const BATCH_US = 100_000;
const BATCH_MAX = 1_000;

export type Run = {
  readonly hours: number;
  readonly incidents: readonly Sighted[];
  /** One vote per row of a flow table. Empty for a capture. */
  readonly flows: readonly FlowVote[];
  readonly labels: readonly string[];
  /** Share 0..1 of the flows on which `ml` abstained; undefined without flows. */
  readonly abstained: number | undefined;
};

type Input = Omit<ChainOptions, 'rules' | 'watch'>;

/** Returns the exclusive end of the batch that a live source would deliver, starting at `from`. */
const endOfBatch = (view: DataView, from: number, count: number): number => {
  const beganUs = PACKET.get.timeUs(view, from);
  let to = from + 1;
  while (to < count && Math.abs(PACKET.get.timeUs(view, to) - beganUs) < BATCH_US) to += 1;
  return to;
};

/** Messages for features, each with the time up to which the source had been read by then. */
const messagesOf = function* (
  batch: SourceBatch,
  isLast: boolean,
  clock: Clock,
): Generator<{ readonly message: Tell; readonly readUs: number }> {
  const rest = { capture: batch.shape === 'rows' ? 'flows' : 'pcap', epoch: 1 };
  if (batch.shape === 'rows') {
    const { count, vectors, columns } = batch;
    const view = recordsOf(columns);
    for (let row = 0; row < count; row += 1) tick(clock, FLOW.get.firstUs(view, row));
    const head = { ...rest, flush: isLast, end: isLast };
    const message = { kind: 'rows', ...head, count, vectors, columns };
    yield { message, readUs: clock.newestUs };
    return;
  }
  const view = recordsOf(batch.packets);
  for (let from = 0; from < batch.count || (isLast && from === 0); ) {
    const to = batch.count === 0 ? 1 : endOfBatch(view, from, batch.count);
    const count = Math.min(to, batch.count) - from;
    for (let row = from; row < from + count; row += 1) tick(clock, PACKET.get.timeUs(view, row));
    const end = isLast && to >= batch.count;
    const packets = batch.packets.slice(from * PACKET.size, (from + count) * PACKET.size);
    const message = { kind: 'packets', ...rest, flush: end, end, count, packets };
    yield { message, readUs: clock.newestUs };
    from = to;
  }
};

export type Steps = AsyncIterable<Step> | Iterable<Step>;

/** `labels` is filled while a table is read. If it is omitted, no per-row votes are collected. */
export const judge = async (
  steps: Steps,
  input: Input,
  labels?: readonly string[],
): Promise<Run & { readonly told: readonly Told[] }> => {
  const flows = flowVotes();
  let rows = 0;
  const watch = (message: Tell): void => {
    if (rows > 0 && labels !== undefined) flows.watch(message);
  };
  const chain = await openChain({ ...input, rules: RULES, watch });
  const clock = newClock();
  const watchedUs: number[] = [];
  let seq = 0;
  const accounts: Account[] = [];
  for await (const { batch, fileEnd, account } of steps) {
    if (account !== undefined) accounts.push(account);
    if (batch.shape === 'rows') rows += batch.count;
    for (const { message, readUs } of messagesOf(batch, fileEnd, clock)) {
      seq += 1;
      await chain.push({ ...message, seq }, readUs);
      while (watchedUs.length < chain.told.length) watchedUs.push(clock.watchedUs);
    }
  }
  await chain.close();
  const useless = uselessness(accounts);
  if (useless !== undefined) throw new Error(useless);
  const scored = chain.counters.get('ml.flows_scored') ?? 0;
  const all = chain.counters.get('features.stage_vectors') ?? 0;
  return {
    told: chain.told,
    hours: clock.watchedUs / 3.6e9,
    incidents: incidentsOf(chain.told, watchedUs),
    flows: flows.votes,
    labels: labels ?? [],
    abstained: all === 0 ? undefined : 1 - scored / all,
  };
};

export type Judging = Input & {
  /** How to read a date like 5/7/2017 if the table leaves the order ambiguous. */
  readonly dates?: DateOrder | undefined;
};

/**
 * This warning is suppressed for lab captures. They omit only filler, which would make them thirty
 * times as large.
 */
const LAB_SNAPPED = /__lab-[^/]*\.pcap: \d+ of \d+ packets are cut off after /;

/**
 * Evaluates the first file and any that continue its recording, and returns the run with the number
 * of files read. Throws if the recording has no usable data.
 */
const runNext = async (
  { kind, files }: Queue,
  { dates, ...input }: Judging,
  say: Say,
): Promise<{ readonly run: Run; readonly files: number }> => {
  const given = { kind, path: '.', ...(kind === 'flows' && { dates }) };
  const source = telemetryConfig.parse({ source: given }).source as FileSource;
  const labels: string[] = [];
  const report: Reporter = {
    emit: () => undefined,
    // Warnings with fields are single examples. Only the summary, which has none, is shown.
    log: (level, text, fields) =>
      level === 'warn' && fields === undefined && !LAB_SNAPPED.test(text) ? say(text) : undefined,
  };
  const reading = recordingReading(files, 0, (file, index, memory) =>
    fileReading(source, file, index, BATCH_MAX, labels, report, undefined, memory),
  );
  let ended = 1;
  const steps = async function* (): AsyncGenerator<Step, void, void> {
    for (let isLast = false; !isLast; ) {
      const step = await reading.next();
      isLast = step.fileEnd;
      ended = step.files ?? 1;
      yield step;
    }
  };
  try {
    const { told: _, ...run } = await judge(steps(), input, labels);
    return { run, files: ended };
  } finally {
    reading.close();
  }
};

export type Found = {
  /** Its path within the folder. */
  readonly file: string;
  /** The further files that were judged as pieces of the same recording. */
  readonly joined: readonly string[];
  readonly run: Run | Error;
};

/** Evaluates each recording and table in a folder tree, or one file. Throws if there are none. */
export async function* runsIn(
  folder: string,
  say: Say,
  input: Judging = { ml: true },
): AsyncGenerator<Found, void, void> {
  for (const queue of queuesIn(folder, say)) {
    const names = queue.files.map(({ name }) => path.join(queue.within, name));
    for (let at = 0; at < names.length; ) {
      const { run, files } = await runNext(
        { ...queue, files: queue.files.slice(at) },
        input,
        say,
      ).catch((fault: unknown) => ({
        run: fault instanceof Error ? fault : new Error(String(fault)),
        files: 1,
      }));
      yield { file: names[at]!, joined: names.slice(at + 1, at + files), run };
      at += files;
    }
  }
}
