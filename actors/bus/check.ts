/** Checks the files, passwords and topic names in the bus's settings before the start. No broker is contacted. */
import { accessSync, constants } from 'node:fs';
import { cannotBeRead, shownVariable } from '#proto/secret-file.ts';
import { AUDIT_TOPIC, TOPICS } from '#proto/wire/topics.ts';
import { hasImpossiblePort, TOPIC_NAME, TOPIC_NAME_RULE } from '#runtime/bus/kafka/access.ts';
import { fileWarnings } from '#runtime/topology/files.ts';
import { didYouMean } from '#runtime/topology/nearest.ts';
import {
  actorsOf,
  type CheckMessage,
  type TopologyCheck,
  type TopologyView,
  type TopologyWarn,
} from '#runtime/topology/view.ts';
import { type BusConfig, config, type KafkaConfig } from './config.ts';

type Finding = readonly [setting: string, message: string | undefined];

const unreadable = (file: string | undefined): string | undefined => {
  if (file === undefined) return undefined;
  try {
    accessSync(file, constants.R_OK);
    return undefined;
  } catch (fault) {
    return cannotBeRead(file, fault);
  }
};

const ofNames = ({ topics }: BusConfig): Finding[] => {
  const known: readonly string[] = [...Object.values(TOPICS), AUDIT_TOPIC];
  const used = new Map<string, string>();
  return Object.entries(topics).map(([topic, name]) => {
    const setting = `topics.${topic}`;
    if (!known.includes(topic)) return [setting, `no such topic${didYouMean(topic, known)}`];
    const other = used.get(name) ?? known.find((one) => one === name && !(one in topics));
    used.set(name, topic);
    return [setting, other === undefined ? undefined : `${name} is the name of ${other} already`];
  });
};

const misnamed = (name: string): string | undefined =>
  TOPIC_NAME.test(name)
    ? undefined
    : `Kafka cannot have a topic ${JSON.stringify(name)}: use ${TOPIC_NAME_RULE}`;

const ofKafka = ({ tls, sasl, topics }: KafkaConfig): Finding[] => {
  const lacksPassword =
    sasl !== undefined &&
    sasl.passwordFile === undefined &&
    (process.env[sasl.passwordEnv] ?? '') === '';
  return [
    ...Object.entries(topics).map(([topic, name]): Finding => [`topics.${topic}`, misnamed(name)]),
    ['tls.ca', unreadable(tls?.ca)],
    ['tls.cert', unreadable(tls?.cert)],
    ['tls.key', unreadable(tls?.key)],
    ['sasl.passwordFile', unreadable(sasl?.passwordFile)],
    [
      'sasl',
      lacksPassword
        ? `the variable ${shownVariable(sasl.passwordEnv)} is empty: give the password there or in passwordFile`
        : undefined,
    ],
  ];
};

const findings = (settings: BusConfig): Finding[] => [
  ...ofNames(settings),
  ...(settings.driver === 'kafka' ? ofKafka(settings) : []),
];

const messagesOf = (
  topology: TopologyView,
  find: (settings: BusConfig) => Finding[],
): CheckMessage[] =>
  actorsOf(topology, 'bus').flatMap((actor) =>
    find(config.parse(actor.config)).flatMap(([setting, message]): CheckMessage[] =>
      message === undefined ? [] : [{ path: `${actor.path}.config.${setting}`, message }],
    ),
  );

export const check: TopologyCheck = (topology) => messagesOf(topology, findings);

/** Leaves room for the commit event of a full block, whose ids alone take 19 KB with the default genesis. */
const ORDINARY_BYTES_MAX = 64 << 10;

const tooSmall = ({ recordBytesMax }: BusConfig): string | undefined =>
  recordBytesMax < ORDINARY_BYTES_MAX
    ? `detections, policies and commit events can exceed ${recordBytesMax} bytes, and larger ones are dropped: allow at least ${ORDINARY_BYTES_MAX}`
    : undefined;

const ofBrokers = ({ brokers }: KafkaConfig): Finding[] =>
  brokers.map((one, k) => [
    `brokers.${k}`,
    hasImpossiblePort(one) ? `${one} cannot be reached: ports go from 1 to 65535` : undefined,
  ]);

export const warn: TopologyWarn = (topology) => [
  ...messagesOf(topology, (settings) => [
    ['recordBytesMax', tooSmall(settings)],
    ...(settings.driver === 'kafka' ? ofBrokers(settings) : []),
  ]),
  ...fileWarnings(topology, 'bus', ['tls.ca']),
];
