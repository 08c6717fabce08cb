/**
 * Sends spans and metrics to an OpenTelemetry collector by OTLP/HTTP with JSON. Up to 8,192 spans
 * wait; beyond that the oldest are dropped and counted. What the collector cannot accept now (429,
 * 502, 503, 504, no answer) is sent again at the next interval, and what it refuses is dropped. A
 * failure is logged once, and again when it is over.
 */

import { readNamed } from '#native/named-read.ts';
import { cannotBeRead } from '#proto/secret-file.ts';
import { textOf } from '#proto/text.ts';
import type { MetricsSnapshot } from '../metrics/numbers.ts';
import { OTLP_INTERVAL_MS, type OtlpSettings } from '../spec.ts';
import { withoutQuery } from '../topology/secrets.ts';
import type { Span } from '../trace/sightings.ts';
import { metricsBody, type Resource, tracesBody } from './encode.ts';

export type OtlpSources = {
  readonly resource: Resource;
  readonly startMs: number;
  readonly now: () => number;
  /** New spans since the last call, and how many were lost before they were read. */
  readonly spans: () => { readonly spans: readonly Span[]; readonly lost: number };
  readonly metrics: () => MetricsSnapshot;
  readonly log: (level: 'info' | 'warn', text: string) => void;
};

export type OtlpCounts = {
  readonly exported: number;
  readonly dropped: number;
  readonly failures: number;
};

export type Exporter = {
  readonly counts: () => OtlpCounts;
  /** Sends what is waiting, within two seconds. */
  close(): Promise<void>;
};

const QUEUE_MAX = 8192;
const BATCH_MAX = 512;
const POST_DEADLINE_MS = 5000;
const CLOSE_DEADLINE_MS = 2000;
const LATER: ReadonlySet<number> = new Set([429, 502, 503, 504]);

/** Reads the headers file. Throws if it is unreadable or a line is not a header. */
export const readHeaders = (file: string | undefined): { readonly [name: string]: string } => {
  if (file === undefined) return {};
  let lines: readonly string[];
  try {
    lines = textOf(readNamed(file)).split('\n');
  } catch (fault) {
    throw new Error(`node.otlp.headersFile ${cannotBeRead(file, fault)}`);
  }
  const headers: Record<string, string> = {};
  for (const [k, line] of lines.entries()) {
    if (line.trim() === '') continue;
    // Reject invalid headers here, because the error from `fetch` would quote the credential in the log.
    const match = /^([\w-]+):\s*([\t -~\x80-\xff]+)$/.exec(line.trim());
    if (match === null) throw new Error(`${file}:${k + 1}: expected name: value`);
    headers[match[1]!] = match[2]!;
  }
  return headers;
};

type Outcome = 'ok' | 'later' | 'refused';
/** `rejected`: how many spans or data points the collector refused in a request that it otherwise accepted. */
type Posted = { readonly outcome: Outcome; readonly rejected: number };

/** The most that is read of a response. A valid OTLP response is shorter. */
const ANSWER_BYTES_MAX = 65_536;

/**
 * Reads the answer to its end, so that the connection can be used again. Returns '' when it is too
 * long.
 */
const bodyOf = async (answer: Response): Promise<string> => {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const part of answer.body ?? []) {
    bytes += part.length;
    if (bytes > ANSWER_BYTES_MAX) return ''; // leaving the loop ends the connection
    parts.push(part);
  }
  return Buffer.concat(parts).toString('utf8');
};

/** What is sent to each path, and the field of the answer that counts how much of it was refused. */
const SIGNALS = {
  '/v1/traces': { rejected: 'rejectedSpans', things: 'spans' },
  '/v1/metrics': { rejected: 'rejectedDataPoints', things: 'data points' },
} as const;
type Path = keyof typeof SIGNALS;

/**
 * What a collector says about data that it did not accept (ExportTracePartialSuccess and
 * ExportMetricsPartialSuccess).
 */
const partialSuccess = (
  path: Path,
  body: string,
): { readonly rejected: number; readonly why: string } => {
  try {
    const { partialSuccess: part } = JSON.parse(body) as {
      readonly partialSuccess?: {
        readonly rejectedSpans?: string | number;
        readonly rejectedDataPoints?: string | number;
        readonly errorMessage?: string;
      };
    };
    const rejected = Number(part?.[SIGNALS[path].rejected] ?? 0);
    return {
      rejected: Number.isSafeInteger(rejected) && rejected > 0 ? rejected : 0,
      why: String(part?.errorMessage ?? '').slice(0, 200),
    };
  } catch {
    return { rejected: 0, why: '' }; // An empty or non-JSON body means that nothing was rejected.
  }
};

/** `fetch` keeps the reason in `cause`. For a host with several addresses that is a list of errors without a message of its own. */
const reasonOf = (fault: Error): string => {
  if (fault instanceof AggregateError) return fault.errors.map(reasonOf).join(', ');
  return fault.cause instanceof Error ? reasonOf(fault.cause) : fault.message;
};

class OtlpExporter implements Exporter {
  private readonly settings: OtlpSettings;
  private readonly from: OtlpSources;
  private readonly queue: Span[] = [];
  private exported = 0;
  private dropped = 0;
  private failures = 0;
  /** Why the last request failed, by URL. URLs with the same reason are in the same outage, which is logged once. */
  private readonly failing = new Map<string, string>();
  private readonly over = new AbortController();
  private timer: NodeJS.Timeout | undefined;
  private turn: Promise<void> = Promise.resolve();

  constructor(settings: OtlpSettings, from: OtlpSources) {
    this.settings = settings;
    // A file that cannot be used fails the start. Each request reads it again, because tokens expire.
    readHeaders(settings.headersFile);
    this.from = from;
    this.later();
  }

  counts(): OtlpCounts {
    const { exported, dropped, failures } = this;
    return { exported, dropped, failures };
  }

  async close(): Promise<void> {
    // A request that is under way is cancelled, and its data sent again together with what has come
    // since.
    this.over.abort();
    clearTimeout(this.timer);
    await this.turn;
    await this.export(AbortSignal.timeout(CLOSE_DEADLINE_MS));
  }

  private later(): void {
    this.timer = setTimeout(() => {
      this.turn = this.export(this.over.signal).then(() => {
        if (!this.over.signal.aborted) this.later();
      });
    }, this.settings.intervalMs ?? OTLP_INTERVAL_MS).unref();
  }

  private gather(): void {
    const { spans, lost } = this.from.spans();
    this.dropped += lost;
    // One by one, because the rings of many threads hold more spans than a call takes arguments.
    for (const span of spans) this.queue.push(span);
    const over = this.queue.length - QUEUE_MAX;
    if (over <= 0) return;
    this.queue.splice(0, over);
    this.dropped += over;
  }

  private async export(signal: AbortSignal): Promise<void> {
    this.gather();
    while (this.queue.length > 0) {
      const batch = this.queue.slice(0, BATCH_MAX);
      const body = tracesBody(this.from.resource, batch);
      const { outcome, rejected } = await this.post('/v1/traces', body, signal);
      if (outcome === 'later') break;
      this.queue.splice(0, batch.length);
      const dropped = outcome === 'ok' ? Math.min(rejected, batch.length) : batch.length;
      this.exported += batch.length - dropped;
      this.dropped += dropped;
    }
    const { resource, startMs, now, metrics } = this.from;
    const body = metricsBody(resource, metrics(), { startMs, atMs: now() });
    await this.post('/v1/metrics', body, signal);
  }

  private async post(path: Path, body: object, over: AbortSignal): Promise<Posted> {
    const url = this.settings.url.replace(/\/*(?=[?#]|$)/, path);
    const deadline = AbortSignal.timeout(POST_DEADLINE_MS);
    try {
      const headers = new Headers(readHeaders(this.settings.headersFile));
      if (!headers.has('content-type')) headers.set('content-type', 'application/json');
      const answer = await fetch(url, {
        method: 'POST',
        headers,
        body: JSON.stringify(body),
        redirect: 'error',
        signal: AbortSignal.any([deadline, over]),
      });
      const { rejected, why } = partialSuccess(path, await bodyOf(answer));
      if (!answer.ok) this.failed(url, `it answered ${answer.status}`);
      else if (rejected > 0)
        this.failed(url, `it rejected ${rejected} ${SIGNALS[path].things}: ${why}`);
      else this.succeeded(url);
      const refused = LATER.has(answer.status) ? 'later' : 'refused';
      return { outcome: answer.ok ? 'ok' : refused, rejected };
    } catch (fault) {
      const later = { outcome: 'later', rejected: 0 } as const;
      if (over.aborted) return later;
      this.failed(url, reasonOf(fault as Error));
      return later;
    }
  }

  private succeeded(url: string): void {
    const why = this.failing.get(url);
    if (why === undefined) return;
    // The outage is over for the other URL too. There may be no spans for weeks that would show it.
    for (const [other, reason] of this.failing) if (reason === why) this.failing.delete(other);
    this.from.log('info', `the collector at ${withoutQuery(url)} takes telemetry again`);
  }

  private failed(url: string, why: string): void {
    this.failures++;
    if (!this.failing.has(url) && ![...this.failing.values()].includes(why)) {
      this.from.log('warn', `no telemetry to the collector at ${withoutQuery(url)}: ${why}`);
    }
    this.failing.set(url, why);
  }
}

/** Throws if the headers file cannot be read. */
export const openExporter = (settings: OtlpSettings, from: OtlpSources): Exporter =>
  new OtlpExporter(settings, from);
