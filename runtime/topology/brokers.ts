/** Finds the Kafka brokers for durable mailboxes, which use the same brokers as the topology's bus. */
import type { SaslSettings, TlsSettings } from '#runtime/bus/kafka/access.ts';
import { saslOf, tlsOf } from '#runtime/bus/kafka/credentials.ts';
import type { Brokers, KafkaOptions } from '#runtime/durable/keeping.ts';
import type { CheckedLine } from './topology.ts';

/** The broker settings of the actor `bus`. */
type Bus = Omit<KafkaOptions, 'tls' | 'sasl'> & {
  readonly driver: string;
  readonly tls?: TlsSettings;
  readonly sasl?: SaslSettings;
};

const busesIn = (checked: CheckedLine): readonly Bus[] => {
  if (checked.kind === 'group') return checked.children.flatMap(busesIn);
  const bus = checked.config as Bus;
  return checked.settings.actor === 'bus' && bus.driver === 'kafka' ? [bus] : [];
};

const hasTopic = (checked: CheckedLine): boolean => {
  if (checked.kind === 'group') return checked.children.some(hasTopic);
  const { durable } = checked.settings;
  return typeof durable === 'object' && durable.topic !== undefined;
};

export const hasBrokers = (root: CheckedLine): boolean => busesIn(root).length > 0;

/** Returns undefined if no mailbox needs brokers. Throws an Error that names an unreadable certificate or password. */
export const brokersOf = (root: CheckedLine): Brokers | undefined => {
  const [bus] = hasTopic(root) ? busesIn(root) : [];
  if (bus === undefined) return undefined;
  const { brokers, clientId, create, tls, sasl } = bus;
  // They are read here only to fail before anything starts.
  tlsOf('bus', tls);
  saslOf('bus', sasl, process.env);
  return {
    brokers,
    ...(clientId === undefined ? {} : { clientId }),
    ...(create === undefined ? {} : { create }),
    credentials: { tls, sasl },
  };
};
