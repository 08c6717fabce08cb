/** Legitimate traffic at the rates of the floods beside it. Most of it begins from one second to the next. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { ICMP, TCP, UDP } from '../packet.ts';
import { spread } from '../scene.ts';
import {
  AFTER,
  ALWAYS,
  BEFORE,
  CHANGE_S,
  fetching,
  type Link,
  type Part,
  type Service,
  serve,
  WEB,
} from './link.ts';

const { syn, ack, fin, rst } = TCP_FLAG;

const rateOf = ({ rng }: Link): number => spread(rng, 30_000, 300_000);
const crowdOf = ({ rng }: Link): number => Math.round(spread(rng, 50, 5_000));

const peak =
  (serviceOf: (link: Link) => Service, span = AFTER) =>
  (link: Link): void =>
    serve(link, span, rateOf(link), serviceOf(link));

/** The server gets `count` packets of `bytes` for each one of `answerBytes` that it sends. */
const exchange = (count: number, bytes: number, answerBytes: number): readonly Part[] => [
  ['in', count, { flags: ack, payload: bytes }],
  ['out', 1, { flags: ack, payload: answerBytes }],
];

const sessions = (protocol: number, port: number, parts: readonly Part[], span = AFTER) =>
  peak((link) => ({ protocol, port, parts, peers: crowdOf(link) }), span);

const reversed = (parts: readonly Part[]): readonly Part[] =>
  parts.map(([way, ...rest]) => [way === 'in' ? 'out' : 'in', ...rest]);

const STREAM: readonly Part[] = [['in', 1, { payload: 1_316 }]];

export const SAMPLED_PEAKS = {
  'flash-crowd': peak(({ rng }) => ({ ...WEB, parts: fetching(spread(rng, 1, 200)) })),
  downloads: sessions(TCP, 443, exchange(0.5, 0, 1_400)),
  backups: sessions(TCP, 443, exchange(45, 1_400, 0)),
  'quic-uploads': sessions(UDP, 443, exchange(10, 1_200, 40)),
  'video-meeting': sessions(UDP, 3_478, exchange(3, 1_000, 300)),
  'ipsec-clients': sessions(UDP, 4_500, exchange(2, 1_300, 100)),
  'esp-tunnels': sessions(50, 0, exchange(20, 1_300, 100)),
  'fragmenting-tunnels': sessions(UDP, 51_820, [
    ...exchange(2, 1_472, 100),
    ['in', 2, { fragmentAt: 1_480, payload: 60 }],
  ]),
  'vpn-on-port-80': sessions(UDP, 80, exchange(2, 1_300, 100), ALWAYS),
  cameras: sessions(UDP, 5_004, STREAM, ALWAYS),
  'log-storm': sessions(UDP, 514, STREAM),
  'few-streams': peak(({ rng }) => ({
    protocol: UDP,
    port: 5_004,
    parts: STREAM,
    peers: rng.between(1, 16),
  })),
  crawler: peak(() => ({ ...WEB, isClient: true, parts: reversed(fetching(1)) })),
  'name-server': peak(() => ({ protocol: UDP, port: 53, parts: exchange(1, 40, 200) })),
  resolver: peak(() => ({
    ...{ protocol: UDP, port: 53, isClient: true },
    parts: [...exchange(0.8, 200, 40), ['in', 0.2, { payload: 1_200 }]],
  })),
  'ping-monitor': (link: Link): void =>
    serve(link, ALWAYS, 15_000, {
      ...{ protocol: ICMP, port: 0 },
      parts: [
        ['out', 1, { icmpType: 8, payload: 56 }],
        ['in', 1, { icmpType: 0, payload: 56 }],
      ],
    }),
  'mass-close': (link: Link): void => {
    const flags = link.rng.pick([rst, fin | ack]);
    serve(link, [CHANGE_S, CHANGE_S + 5], 60_000, { ...WEB, parts: [['in', 1, { flags }]] });
  },
  outage: (link: Link): void => {
    const perSecond = rateOf(link);
    serve(link, BEFORE, perSecond, WEB);
    // One packet in fifteen was a SYN. Each is now retransmitted four times.
    for (const afterS of [0, 1, 3, 7, 15]) {
      const span = [CHANGE_S + afterS, AFTER[1]] as const;
      serve(link, span, perSecond / 15, { ...WEB, parts: [['in', 1, { flags: syn }]] });
    }
  },
  'responses-rerouted': (link: Link): void => {
    const perSecond = rateOf(link);
    serve(link, BEFORE, perSecond, WEB);
    serve(link, AFTER, perSecond, { ...WEB, parts: WEB.parts.filter(([way]) => way === 'in') });
  },
} as const;
