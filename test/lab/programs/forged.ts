/** Floods with forged senders. The lab writes their packets, tcpreplay puts them on the wire, and a real kernel answers. */
import type { Random } from '#actors/telemetry/synthetic/random.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { captureOf, ICMP, type LabPacket, TCP, UDP } from '../packet.ts';
import { address } from '../scene.ts';
import { http, serve, write } from './services.ts';
import { BRIDGE, BRIDGE_MAC, SERVER } from './site.ts';
import type { Trial } from './trial.ts';

/** This range is reserved for benchmarks (RFC 2544). */
const FORGED = '198.18.0.0/16';
const LASTS_S = 4;

type Kind = (rng: Random) => Omit<LabPacket, 'timeUs' | 'from' | 'to'>;

const segment =
  (flags: number): Kind =>
  (rng) => ({
    ...{ protocol: TCP, flags, toPort: http.port, fromPort: rng.between(1_024, 65_535) },
    ...{ sequence: rng.between(1, 4e9), acknowledgement: rng.between(1, 4e9) },
  });

const KINDS: { readonly [name: string]: Kind } = {
  syn: segment(TCP_FLAG.syn),
  ack: segment(TCP_FLAG.ack),
  rst: segment(TCP_FLAG.rst),
  udp: (rng) => ({
    ...{ protocol: UDP, payload: rng.between(0, 100) },
    ...{ fromPort: rng.between(1_024, 65_535), toPort: rng.between(1, 65_535) },
  }),
  icmp: (rng) => ({ protocol: ICMP, payload: rng.between(0, 100) }),
};

export const FORGED_TRIALS: readonly Trial[] = Object.entries(KINDS).map(([name, kind]) => ({
  name: `tcpreplay-${name}`,
  class: 'ddos',
  programs: ['tcpreplay-edit', ...http.programs],
  prepare: async (site) => {
    const { rng } = site;
    await serve(site, http);
    const host = site.host('outside');
    // Replies to the forged addresses are routed over the bridge to the flooding host.
    const back = ['via', host.address, 'dev', BRIDGE, 'onlink'];
    await site.servers.succeed(['ip', 'route', 'add', FORGED, ...back]);
    const [perSecond, senders] = [rng.between(500, 5_000), rng.between(30, 60_000)];
    const to = address(SERVER);
    const packets = Array.from({ length: LASTS_S * perSecond }, (_, k) => {
      const sender = rng.between(1, senders);
      const from = address(`198.18.${sender >> 8}.${sender & 0xff}`);
      return { ...kind(rng), from, to, timeUs: 1e6 + (k * 1e6) / perSecond };
    });
    const file = write(site, 'flood.pcap', captureOf(packets));
    const frames = ['--fixcsum', `--enet-dmac=${BRIDGE_MAC}`, '--enet-smac=02:00:00:00:00:02'];
    const words = ['tcpreplay-edit', '-q', '--timer=nano', ...frames, '-i', 'wire', file];
    return () => host.succeed(words);
  },
}));
