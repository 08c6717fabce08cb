/** Packets of a network interface as they come, read like those of a capture. */
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { FRAME_BYTES_MAX, openPacketSocket, type PacketSocket } from '#native/packet-socket.ts';
import { counting, watchingFlaws } from './capture/file-reading.ts';
import { newFrame } from './capture/framing.ts';
import { type CaptureReader, captureReader, newMemory } from './capture/reader.ts';
import type { LiveConfig, TelemetryConfig } from './config.ts';
import { NO_PACKETS } from './core.ts';
import type { Reading, Reporter, Step } from './step.ts';

/** The pause while no packets arrive. It is short compared with a batch, and long compared with the cost of waking up. */
const POLL_MS = 5;
const WATCH_MS = 1000;
/** A silence is announced after this time, when the windows no longer wait for an answer or for the first use of a connection. */
const SILENCE_MS = 3000;
/** The kernel stamps a frame a moment before it reaches the socket. */
const UNDER_WAY_MS = 1000;

const packets = (batch: { readonly count: number; readonly bytes: Uint8Array }): Step => ({
  batch: { shape: 'packets', count: batch.count, packets: batch.bytes },
  fileEnd: false,
});

const silence = (drainedMs: number): Step => ({
  batch: { ...NO_PACKETS, silentUntilUs: (drainedMs - UNDER_WAY_MS) * 1000 },
  fileEnd: false,
});

/** Counts the packets. Once a second, it also reports kernel drops, flaws of the capture and changes of the link state. */
const watching = (
  socket: PacketSocket,
  reader: CaptureReader,
  { interface: name }: LiveConfig,
  report: Reporter,
) => {
  let askedMs = Number.NEGATIVE_INFINITY;
  const count = counting(reader.counts, report);
  const watchFlaws = watchingFlaws(name, reader.counts, report);
  return (nowMs: number): void => {
    count();
    if (nowMs - askedMs < WATCH_MS) return;
    askedMs = nowMs;
    const event = socket.watch();
    if (event === 'down') report.log('warn', `${name} is down: capturing resumes when it is back`);
    if (event === 'back') report.log('info', `${name} is back`);
    watchFlaws();
    const dropped = socket.dropped();
    if (dropped === 0) return;
    report.emit('packets_dropped', dropped);
    report.log('warn', 'packets came faster than they were read and were dropped', {
      ...{ interface: name, dropped },
    });
  };
};

/** Never ends. A batch is handed out when it is full or `batchDelayMs` after its first packet. Empty batches announce a silence. */
export const liveReading = (
  source: LiveConfig,
  config: TelemetryConfig,
  report: Reporter,
  socket: PacketSocket = openPacketSocket(source.interface, source),
): Reading => {
  const malformed = (): void => report.emit('packets_malformed', 1);
  const reader = captureReader(0, config.batchMax, malformed, newMemory(source.tunnelsFrom));
  const buffer = new Uint8Array(FRAME_BYTES_MAX);
  const frame = { ...newFrame(), view: new DataView(buffer.buffer) };
  frame.link = socket.link;
  const watch = watching(socket, reader, source, report);
  let isClosed = false;
  let counted = 0;
  /** Reads queued frames, up to a full batch. `more` means that skipped frames left the batch incomplete and more may be queued. */
  const drain = (): Step | 'more' | 'empty' => {
    for (let frames = 0; frames < config.batchMax; frames++) {
      const size = socket.read(buffer);
      if (size === 0) return 'empty';
      frame.captured = size;
      frame.originalBytes = size;
      frame.timeUs = socket.timeUs();
      const full = reader.see(frame);
      if (full !== undefined) return packets(full);
    }
    return 'more';
  };
  const next = async (): Promise<Step> => {
    const silentMs = performance.now() + Math.max(SILENCE_MS, config.batchDelayMs);
    let firstMs = 0;
    let drainedMs: number | undefined;
    while (!isClosed) {
      const step = drain();
      const nowMs = performance.now();
      watch(nowMs);
      if (reader.counts.packets > counted && firstMs === 0) firstMs = nowMs;
      counted = reader.counts.packets;
      if (typeof step !== 'string') return step;
      if (firstMs > 0 && nowMs - firstMs >= config.batchDelayMs) {
        const { batch } = reader.end();
        if (batch !== undefined) return packets(batch);
        firstMs = 0;
      }
      // One empty read proves nothing, because a link that has gone down is reported ahead of the frames that still wait.
      if (step === 'empty' && drainedMs !== undefined) {
        const { batch } = reader.end();
        return batch === undefined ? silence(drainedMs) : packets(batch);
      }
      drainedMs = step === 'empty' && nowMs >= silentMs ? Date.now() : undefined;
      await (step === 'more' ? turn() : sleep(POLL_MS));
    }
    return { batch: NO_PACKETS, fileEnd: false };
  };
  return {
    next,
    close: () => {
      isClosed = true;
      socket.close();
    },
  };
};
