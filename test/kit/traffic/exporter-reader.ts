/** Wraps the flow export decoder, and collects its records, messages and counters. */
import { type Counter, decoder } from '#actors/telemetry/exporters/packets.ts';
import type { FlowRecord } from '#actors/telemetry/exporters/record.ts';
import { formatIp } from '#proto/ip.ts';

export const SECONDS = 1_700_000_000;
const ROUTER = { address: '192.0.2.1', port: 50_000 };

export const reader = () => {
  const flows: FlowRecord[] = [];
  const said: string[] = [];
  const counters: { [C in Counter]?: number } = {};
  const decode = decoder({
    flow: (record) => void flows.push(structuredClone(record)),
    say: (text) => void said.push(text),
    count: (name, value) => {
      counters[name] = (counters[name] ?? 0) + value;
    },
  });
  const read = (packet: Uint8Array, sender = ROUTER, seconds = SECONDS): void =>
    decode(packet, sender, seconds * 1e6);
  return { read, flows, said, counters };
};

export const ends = ({ addresses, sourcePort, destinationPort }: FlowRecord): string =>
  `${formatIp(addresses.subarray(0, 16))}:${sourcePort} > ${formatIp(addresses.subarray(16))}:${destinationPort}`;
