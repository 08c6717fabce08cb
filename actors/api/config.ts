import { z } from 'zod';
import { ROLES } from './accounts/identity.ts';
import { isLoopback } from './http/loopback.ts';
import { isNetwork } from './http/networks.ts';

/** What an API may have to show: a node runs all of it, or a part. */
export const PARTS = ['chain', 'feedback', 'enforcement', 'history', 'detection'] as const;

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

const tls = z.strictObject({
  cert: z
    .string()
    .min(1)
    .describe('Certificate of the server and those that lead to its authority, PEM'),
  key: z.string().min(1).describe('Its private key, PEM'),
  ca: z
    .string()
    .min(1)
    .optional()
    .describe('Authority whose certificates clients may show instead of logging in, PEM'),
});
export type TlsSettings = z.output<typeof tls>;

const roles = z.record(z.string().min(1), z.enum(ROLES));

const isProvider = (text: string): boolean => {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname } = new URL(text);
  return protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname));
};

const oidc = z.strictObject({
  issuer: z
    .string()
    .refine(isProvider, 'expected an address that begins with https://')
    .describe('The provider, as https://login.example/realms/office'),
  clientId: z.string().min(1).describe('How the provider knows this API'),
  clientSecretFile: z
    .string()
    .min(1)
    .optional()
    .describe('File whose first line is the secret that the provider gave'),
  clientAuth: z
    .enum(['client_secret_post', 'client_secret_basic'])
    .default('client_secret_post')
    .describe('How the secret is sent; as the client is registered at the provider'),
  scope: z
    .string()
    .min(1)
    .default('openid profile email')
    .describe('What the provider is asked for'),
  nameClaim: z
    .string()
    .min(1)
    .default('preferred_username')
    .describe('Claim with the name that users have here'),
  rolesClaim: z
    .string()
    .min(1)
    .default('groups')
    .describe('Claim from which their role comes; dots lead into a claim'),
  roles: roles.describe('Role by the value of that claim; who has none of them gets no access'),
});
export type OidcSettings = z.output<typeof oidc>;

const accounts = z.strictObject({
  file: z
    .string()
    .min(1)
    .optional()
    .describe('File of the accounts; without it accounts.json in the data folder'),
  idleMs: z
    .int()
    .min(1000)
    .max(24 * HOUR_MS)
    .default(HOUR_MS)
    .describe('A session without a request for so long ends, ms'),
  sessionMs: z
    .int()
    .min(1000)
    .max(30 * 24 * HOUR_MS)
    .default(12 * HOUR_MS)
    .describe('A session ends after this in any case, ms'),
  requestsMax: z
    .int()
    .min(1)
    .max(1_000_000)
    .default(1200)
    .describe(
      'Requests of one address in a minute; further ones get 429. This machine has no limit',
    ),
  oidc: oidc.optional().describe('A provider of OpenID Connect at which one may log in'),
  certificates: roles
    .default({})
    .describe('Role by the common name of a certificate that the authority of `tls.ca` has signed'),
});
export type AccountSettings = z.output<typeof accounts>;

const isOrigin = (text: string): boolean => URL.canParse(text) && new URL(text).origin === text;

/** 10.0.0.0/8, 2001:db8::/32, or one address. */
const network = z.string().refine(isNetwork, 'expected an address or a network, as 10.0.0.0/8');

export const config = z.strictObject({
  host: z
    .string()
    .min(1)
    .default('127.0.0.1')
    .describe('Address to listen on; one that others reach needs `tls` and `accounts`'),
  port: z.int().min(0).max(65_535).default(9441).describe('TCP port; 0 takes a free one'),
  shows: z
    .array(z.enum(PARTS))
    .min(1)
    .default(['chain', 'feedback', 'enforcement'])
    .describe('What runs on this node; a question to anything else gets 503 at once'),
  from: z
    .string()
    .min(1)
    .default('v1')
    .describe('The validator branch whose chain and state the API shows'),
  validators: z
    .array(z.string().min(1))
    .max(100)
    .default(['v1', 'v2', 'v3', 'v4'])
    .describe('Validator branches of this node that are asked for their own view of consensus'),
  operatorTokenFile: z
    .string()
    .min(1)
    .optional()
    .describe(
      'File with the token that may use the emergency brake; without it and without accounts the API changes nothing. Relative to the working directory',
    ),
  tls: tls.optional().describe('HTTPS instead of HTTP'),
  accounts: accounts
    .optional()
    .describe('Users, roles and tokens; without them the API is for this machine only'),
  allowFrom: z
    .array(network)
    .max(1000)
    .default([])
    .describe('Only these addresses and networks may call, and this machine; none: all'),
  allowedOrigins: z
    .array(z.string().refine(isOrigin, 'expected an origin, as https://status.example'))
    .max(100)
    .default([])
    .describe(
      'Pages of these origins may call with a token (CORS); none: no page of another origin',
    ),
  trustedProxies: z
    .array(network)
    .max(100)
    .default([])
    .describe('Proxies that are believed when they say for whom they call (X-Forwarded-For)'),
  answerMs: z
    .int()
    .min(10)
    .max(30_000)
    .default(2000)
    .describe('How long an actor may take for an answer, ms; then the client gets 503'),
  requestsMax: z
    .int()
    .min(1)
    .max(10_000)
    .default(64)
    .describe(
      'Requests in progress at once; further reads get 503 with Retry-After. Changes have 8 more places, of which logins can take 4',
    ),
  processorPercentMax: z
    .int()
    .min(1)
    .max(100)
    .default(30)
    .describe(
      'How much of a core answers may take while more than 100 requests a second come in, %; beyond it whoever reads gets 503 with Retry-After',
    ),
  connectionsMax: z
    .int()
    .min(1)
    .max(10_000)
    .default(256)
    .describe(
      'Open TCP connections; further ones are closed at once. With `accounts` one address has a quarter of them',
    ),
  requestMs: z
    .int()
    .min(100)
    .max(120_000)
    .default(10_000)
    .describe(
      'How long a client may take to send a request or pause in reading the response, and the node to answer, ms',
    ),
  bodyBytesMax: z
    .int()
    .min(1)
    .max(16 << 20)
    .default(64 << 10)
    .describe('Largest request body, bytes; larger ones get 413'),
  liveClientsMax: z
    .int()
    .min(0)
    .max(1000)
    .default(16)
    .describe('Clients of the live stream at once; further ones get 503'),
  liveMs: z.int().min(10).max(60_000).default(2000).describe('Pause between live overviews, ms'),
});

export type ApiConfig = z.output<typeof config>;
