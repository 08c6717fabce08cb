/** Flows that routers and switches send to a UDP port, as they come. */
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { pause } from '#native/pause.ts';
import { bytesOf } from '#proto/flow-batch.ts';
import { contains, formatIp, parseIp, parseNetwork } from '#proto/ip.ts';
import { LATE_MAX_S } from '#proto/late-flows.ts';
import type { ExporterConfig, TelemetryConfig } from '../config.ts';
import { codeOf } from '../files.ts';
import { steadyClock } from '../steady-clock.ts';
import { isSampled, type Reading, type Reporter, type Step } from '../step.ts';
import { type Conversations, conversations } from './conversations.ts';
import type { Sender } from './domain.ts';
import { type Inbox, inboxOf } from './inbox.ts';
import { droppedAt } from './kernel-drops.ts';
import { decoder } from './packets.ts';
import type { FlowRecord } from './record.ts';
import { recordWriter } from './rows.ts';
import { FULL, waitWarning, warnOfOneWay, warnOfUntimed } from './warnings.ts';

/** The requested size of the socket's receive buffer. The kernel may cap it. */
const KERNEL_BYTES = 4 << 20;

/** The limit for undecoded packets. It holds a minute and a half at 20,000 flows a second. */
const INBOX_BYTES_MAX = 64 << 20;
/** The memory overhead of each packet. */
const PACKET_BYTES = 256;

const HOUR_MS = 3_600_000;
/** Sender addresses can be forged, so only this many are named in an hour for each warning. */
const NAMED_MAX = 16;

/** How often a warning has occurred, and whom it has named in `hour`. */
type Said = { count: number; hour: number; readonly named: Set<string> };

/**
 * Logs the first few occurrences of each warning, and then every thousandth. It also logs each exporter's first one of an hour,
 * because otherwise a few old faults would hide all later ones.
 */
const sayingOf = (report: Reporter, now: () => number) => {
  const kinds = new Map<string, Said>();
  return (text: string, about: string): void => {
    const kind = text.replace(/-?\d[\d.]*/g, '#');
    const hour = Math.floor(now() / HOUR_MS);
    const said = kinds.get(kind) ?? { count: 0, hour, named: new Set<string>() };
    kinds.set(kind, said);
    if (said.hour !== hour) said.named.clear();
    said.hour = hour;
    said.count += 1;
    const { count, named } = said;
    const isNews = named.size < NAMED_MAX && !named.has(about);
    if (isNews) named.add(about);
    if (isNews || isSampled(count)) report.log('warn', text, { exporter: about, count });
  };
};

type Packet = { readonly bytes: Uint8Array; readonly sender: Sender };

/** The collector outlives a reading, because templates are sent rarely and the next reading needs them too. */
export type Collector = {
  readonly inbox: Inbox<Packet>;
  readonly waiting: Conversations;
  readonly report: Reporter;
  /** Unix ms. */
  readonly now: () => number;
};

export const collectorOf = (
  source: ExporterConfig,
  report: Reporter,
  now: () => number,
): Collector => {
  const say = sayingOf(report, now);
  const waiting = conversations(source.waitS, source.flowsMax);
  const decode = decoder({
    count: (name, value) => report.emit(name, value),
    say,
    flow: (record, { exporter, isOfUlogd }) => {
      const fate = waiting.put(record, exporter);
      if (!isOfUlogd) warnOfOneWay(exporter, report);
      warnOfUntimed(record, exporter, report);
      if (fate === 'taken') return;
      report.emit(`exporter_flows_${fate}`, 1);
      if (fate === 'full' || fate === 'late') say(fate === 'full' ? FULL : LATE, exporter.name);
    },
  });
  const inbox = inboxOf<Packet>(
    ({ bytes, sender }, atMs) => decode(bytes, sender, atMs * 1e3),
    INBOX_BYTES_MAX,
  );
  // After a larger step back, `waiting` begins anew at the machine's time.
  return { inbox, waiting, report, now: steadyClock(now, LATE_MAX_S * 1e3) };
};

const LATE =
  'flows that were exported more than 15 minutes after their last packet are skipped: ' +
  "give the exporter shorter timeouts, and if it reads a capture, let it follow the capture's clock (softflowd -a)";

/** Keeps packets of the senders that the settings allow. */
const receiving = (source: ExporterConfig, { inbox, report, now }: Collector) => {
  const allowed = source.from.map((text) => parseNetwork(text)!);
  const say = sayingOf(report, now);
  /** The sender of the previous packet, cached because the next packet usually has the same one. */
  let newest = { text: '', sender: { address: '', port: 0 } };
  const senderOf = (text: string, port: number): Sender | undefined => {
    if (text === newest.text && port === newest.sender.port) return newest.sender;
    const address = parseIp(text.replace(/%.*$/, ''));
    if (address === undefined || !allowed.some((network) => contains(network, address))) {
      return undefined;
    }
    newest = { text, sender: { address: formatIp(address), port } };
    return newest.sender;
  };
  return (packet: Uint8Array, { address: text, port }: RemoteInfo): void => {
    const sender = senderOf(text, port);
    if (sender !== undefined) {
      inbox.put({ bytes: packet, sender }, packet.length + PACKET_BYTES, now());
      return;
    }
    report.emit('exporter_packets_refused', 1);
    say('packets are refused: source.from does not name their sender', text);
  };
};

const DROPPED = 'the kernel had no room for packets of exporters, and their flows are lost';
const DROPS_EVERY_MS = 1_000;

/** Many hosts cap the buffer at 208 KiB, which one burst of a router overflows. Linux reports twice what it has granted. */
const causeOfDrops = (socket: Socket): string => {
  const grantedBytes = socket.getRecvBufferSize() / 2;
  if (grantedBytes >= KERNEL_BYTES) return 'this machine is too busy to take them in time';
  const remedy = `run sysctl -w net.core.rmem_max=${KERNEL_BYTES}, and restart the node`;
  return `it grants a buffer of only ${Math.round(grantedBytes / 1024)} KiB: ${remedy}`;
};

/** Reports kernel drops periodically. Returns a function that stops the reporting. */
const heedDrops = (socket: Socket, { report, now }: Collector): (() => void) => {
  const say = sayingOf(report, now);
  const place = socket.address();
  const about = `${place.address} port ${place.port}`;
  const text = `${DROPPED}: ${causeOfDrops(socket)}`;
  let known = 0;
  const look = (): void => {
    const dropped = droppedAt(place) ?? known;
    if (dropped === known) return;
    report.emit('exporter_packets_dropped', dropped - known);
    known = dropped;
    say(text, about);
  };
  const timer = setInterval(look, DROPS_EVERY_MS);
  timer.unref();
  return () => {
    clearInterval(timer);
    look();
  };
};

const open = (source: ExporterConfig, collector: Collector) => {
  const { report } = collector;
  const type = source.host.includes(':') ? 'udp6' : 'udp4';
  const socket = createSocket({ type, recvBufferSize: KERNEL_BYTES });
  let fault: string | undefined;
  let heeded = (): void => undefined;
  socket.on('message', receiving(source, collector));
  socket.on('listening', () => {
    const { address, port } = socket.address();
    heeded = heedDrops(socket, collector);
    report.log('info', 'waiting for flows of exporters', { host: address, port });
  });
  socket.on('error', (error) => {
    fault ??= `UDP port ${source.port} of ${source.host} cannot be listened on (${codeOf(error)})`;
  });
  socket.bind(source.port, source.host);
  const close = (): void => {
    heeded();
    socket.close();
  };
  return { fault: () => fault, close };
};

/** Never ends. */
export const exporterReading = (
  source: ExporterConfig,
  { batchMax, batchDelayMs }: TelemetryConfig,
  collector: Collector,
): Reading => {
  const socket = open(source, collector);
  const { inbox, waiting, report, now } = collector;
  const closed = new AbortController();
  const rows = recordWriter(batchMax);
  let told = 0;
  const put = (record: FlowRecord): void => {
    told += 1;
    rows.put(record, told);
  };
  const tellWait = waitWarning(source.waitS, report);
  const next = async (): Promise<Step> => {
    while (!closed.signal.aborted) {
      tellWait(waiting.waitS());
      const fault = socket.fault();
      if (fault !== undefined) throw new Error(fault);
      // Undecoded packets may hold the other direction of flows that are due, so time advances only to the oldest such packet.
      if (waiting.take((inbox.oldestMs() ?? now()) * 1e3, batchMax, put) > 0) break;
      await pause(batchDelayMs, closed.signal);
    }
    const merges = waiting.merges();
    if (merges > 0) report.emit('exporter_flows_merged', merges);
    const { count, vectors, columns } = rows.take();
    return { batch: { shape: 'rows', count, vectors: bytesOf(vectors), columns }, fileEnd: false };
  };
  return {
    next,
    close: () => {
      closed.abort();
      socket.close();
    },
    // Waiting flows are dropped. Their other directions may not have been exported yet, so they would look unanswered.
    abandon: () => {
      inbox.empty();
      const flows = waiting.waiting();
      if (flows === 0) return;
      report.emit('exporter_flows_abandoned', flows);
      report.log('info', 'flows that still waited at the stop are not analysed', { flows });
    },
  };
};
