import { z } from 'zod';
import { familyOf, holdsAllV4, parseNetwork } from '#proto/ip.ts';
import { WINDOW_DEFAULTS } from './windows/settings.ts';

const port = z.int().min(0).max(65_535);

/** No site has a wider network. With one, attackers on the Internet would get the limits of internal hosts. */
const PREFIX_MIN = { 4: 8, 6: 16 } as const;

const isOfOneSite = (text: string): boolean => {
  const network = parseNetwork(text);
  if (network === undefined) return true;
  const { family, prefix } = familyOf(network);
  return prefix >= PREFIX_MIN[family] && !holdsAllV4(network);
};

const homeNetwork = z
  .string()
  .refine(
    (text) => parseNetwork(text) !== undefined,
    'not an address or a network such as 198.51.100.0/24 or 2001:db8::/48',
  )
  .refine(
    isOfOneSite,
    `too wide for a site: name only your own networks, each at most an IPv4 /${PREFIX_MIN[4]} or an IPv6 /${PREFIX_MIN[6]}`,
  );

/** The ports that the windows treat specially, and the limits on their memory. */
const windows = z.strictObject({
  hostsMax: z
    .int()
    .min(16)
    .max(65_536)
    .default(WINDOW_DEFAULTS.hostsMax)
    .describe(
      'Hosts to track as sources, at 20 KiB each, and as destinations, at 10 KiB each; node.threads.offHeapMb must have room for them',
    ),
  connectionsMax: z
    .int()
    .min(1_024)
    .max(4_194_304)
    .default(WINDOW_DEFAULTS.connectionsMax)
    .describe('Connections to track, at 64 bytes each'),
  authPorts: z
    .array(port)
    .default([...WINDOW_DEFAULTS.authPorts])
    .describe('TCP ports of login services, for sessions whose first bytes are not seen'),
  reflectorPorts: z
    .array(port)
    .default([...WINDOW_DEFAULTS.reflectorPorts])
    .describe('UDP ports of services whose responses are larger than their requests'),
  collectorPorts: z
    .array(port)
    .default([...WINDOW_DEFAULTS.collectorPorts])
    .describe(
      'UDP ports of services that never respond, such as syslog; only a much higher rate counts as a flood there',
    ),
  authSessionBytesMax: z
    .int()
    .min(1)
    .default(WINDOW_DEFAULTS.authSessionBytesMax)
    .describe('Largest payload of a session that can count as a failed login'),
  authSessionSecondsMax: z
    .int()
    .min(1)
    .max(3_600)
    .default(WINDOW_DEFAULTS.authSessionSecondsMax)
    .describe('Longest duration of a session that can count as a failed login'),
  repeatsBySize: z
    .boolean()
    .default(WINDOW_DEFAULTS.repeatsBySize)
    .describe(
      'Whether equal sizes are enough to take requests for repeated ones. More HTTP floods are then dropped, and so are busy WebSockets, lookups and uploads',
    ),
  floorPackets: z
    .int()
    .min(1)
    .default(WINDOW_DEFAULTS.floorPackets)
    .describe('Packets that a window of 1 or 10 s needs before the engines score it'),
  floorFlows: z
    .int()
    .min(1)
    .default(WINDOW_DEFAULTS.floorFlows)
    .describe('New flows that a window of 60 s needs before the engines score it'),
  lateMaxS: z
    .int()
    .min(0)
    .max(3_600)
    .default(WINDOW_DEFAULTS.lateMaxS)
    .describe(
      'A packet that is older than the newest one by more than this is left out of the windows',
    ),
  lateRunMax: z
    .int()
    .min(1)
    .default(WINDOW_DEFAULTS.lateRunMax)
    .describe('This many such packets in a row are taken for a clock that was set back'),
});

export const config = z.strictObject({
  homeNetworks: z
    .array(homeNetwork)
    .max(256)
    .default([])
    .describe(
      "The site's own public IPv4 and IPv6 networks, in CIDR notation. Their hosts count as internal, like those with private addresses",
    ),
  flowTimeoutMs: z
    .int()
    .min(1_000)
    .max(86_400_000)
    .default(120_000)
    .describe('A flow ends this long after its first packet, in capture time'),
  activityTimeoutMs: z
    .int()
    .min(100)
    .max(3_600_000)
    .default(5_000)
    .describe('A longer gap within a flow counts as idle time'),
  lingerMs: z
    .int()
    .min(0)
    .max(120_000)
    .default(5_000)
    .describe('How long a closed TCP flow waits for late packets, in capture time'),
  reorderMs: z
    .int()
    .min(0)
    .max(60_000)
    .default(1_000)
    .describe(
      'A packet that is at most this much older than its flow counts as reordered; an older one starts a new timeline',
    ),
  flowsMax: z
    .int()
    .min(16)
    .max(4_194_304)
    .default(65_536)
    .describe(
      'Flows that can be open at once; above that, the least recently used one is finished. Each takes 1 KiB of node.threads.offHeapMb, and twice that while the table grows',
    ),
  windows: windows.prefault({}).describe('Counters of each source and each destination'),
});

export type FeaturesConfig = z.output<typeof config>;
