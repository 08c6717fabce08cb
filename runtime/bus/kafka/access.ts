/** The connection settings for a Kafka cluster: its brokers, TLS and authentication. */

import { z } from 'zod';
import { PORT_MAX } from '#proto/ip.ts';

const file = (what: string) =>
  z.string().min(1).optional().describe(`${what}; relative to the working directory`);

export const hasImpossiblePort = (broker: string): boolean => {
  const port = Number(broker.slice(broker.lastIndexOf(':') + 1));
  return port < 1 || port > PORT_MAX;
};

/** Container names may contain underscores, so the check rejects only what cannot be a host, such as a URL or a list. */
export const brokers = z
  .array(z.string().regex(/^[^\s/,]+:\d{1,5}$/, 'expected host:port'))
  .min(1)
  // One broker that answers is enough to find the others.
  .refine(
    (all) => all.length === 0 || !all.every(hasImpossiblePort),
    'expected a port from 1 to 65535',
  )
  .describe('Bootstrap brokers, as host:port or [IPv6 address]:port');

/** What brokers accept as the name of a topic. */
export const TOPIC_NAME = /^(?!\.\.?$)[\w.-]{1,249}$/;
export const TOPIC_NAME_RULE = 'letters, digits and ._-, at most 249, and not just . or ..';

const TEXT_BYTES_MAX = 32_767;

/** A text that Kafka's protocol can carry. */
export const protocolText = z
  .string()
  .refine((text) => Buffer.byteLength(text) <= TEXT_BYTES_MAX, `at most ${TEXT_BYTES_MAX} bytes`);

export const tls = z
  .strictObject({
    ca: file('PEM file of the authority that signed the certificates of the brokers'),
    cert: file('PEM file of the client certificate, if the brokers require one'),
    key: file('PEM file of its private key'),
    servername: z
      .string()
      .min(1)
      .optional()
      .describe("Name in the brokers' certificate, if it differs from the host in `brokers`"),
  })
  .refine(({ cert, key }) => (cert === undefined) === (key === undefined), {
    message: 'cert and key go together',
  })
  .describe(
    "Enables TLS; {} trusts Node's certificate authorities. Without it nothing is encrypted",
  );

export const sasl = z
  .strictObject({
    mechanism: z
      .enum(['plain', 'scram-sha-256', 'scram-sha-512'])
      .describe('SASL mechanism; plain sends the password itself, so use it with tls'),
    username: z.string().min(1).describe('SASL user name'),
    passwordFile: file('File that holds the password'),
    passwordEnv: z
      .string()
      .regex(/^[A-Za-z_]\w*$/, 'the name of a variable')
      .default('KAFKA_PASSWORD')
      .describe('Environment variable that holds the password if no file is given'),
  })
  .describe('Authentication at the brokers (SASL)');

export type TlsSettings = z.output<typeof tls>;
export type SaslSettings = z.output<typeof sasl>;
