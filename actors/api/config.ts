import { z } from 'zod';
import { isHost } from '#native/host-names.ts';
import { unbracketed } from '#proto/ip.ts';
import { ROLES } from './accounts/identity.ts';
import { isLoopback } from './http/loopback.ts';
import { isNetwork } from './http/networks.ts';

/** The components that an API can show. A node runs some or all of them. */
export const PARTS = ['chain', 'feedback', 'enforcement', 'history', 'detection'] as const;

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

const tls = z.strictObject({
  cert: z
    .string()
    .min(1)
    .describe("PEM file with the server's certificate and its intermediate certificates"),
  key: z.string().min(1).describe("PEM file with the server's private key"),
  ca: z
    .string()
    .min(1)
    .optional()
    .describe(
      'PEM file of a certificate authority whose client certificates are accepted instead of a login',
    ),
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
    .describe('Issuer URL of the provider, such as https://login.example/realms/office'),
  clientId: z.string().min(1).describe('Client id of this API at the provider'),
  clientSecretFile: z
    .string()
    .min(1)
    .optional()
    .describe('File whose first line is the client secret'),
  clientAuth: z
    .enum(['client_secret_post', 'client_secret_basic'])
    .default('client_secret_post')
    .describe(
      "How the client secret is sent; it must match the client's registration at the provider",
    ),
  scope: z
    .string()
    .min(1)
    .default('openid profile email')
    .describe('Scopes that are requested from the provider'),
  nameClaim: z
    .string()
    .min(1)
    .default('preferred_username')
    .describe('Claim that holds the user name'),
  rolesClaim: z
    .string()
    .min(1)
    .default('groups')
    .describe('Claim from which the role is derived; dots select a nested claim'),
  roles: roles.describe(
    'Maps values of that claim to roles; a user with none of these values has no access',
  ),
});
export type OidcSettings = z.output<typeof oidc>;

const accounts = z.strictObject({
  file: z
    .string()
    .min(1)
    .optional()
    .describe('File that stores the accounts; by default accounts.json in the data folder'),
  idleMs: z
    .int()
    .min(1000)
    .max(24 * HOUR_MS)
    .default(HOUR_MS)
    .describe('A session expires after this long without a request'),
  sessionMs: z
    .int()
    .min(1000)
    .max(30 * 24 * HOUR_MS)
    .default(12 * HOUR_MS)
    .describe('A session expires this long after its login'),
  requestsMax: z
    .int()
    .min(1)
    .max(1_000_000)
    .default(1200)
    .describe(
      'Requests per minute from one address; further ones get 429. Requests from this machine are not limited',
    ),
  oidc: oidc.optional().describe('An OpenID Connect provider at which users can log in'),
  certificates: roles
    .default({})
    .describe('Maps the common names of client certificates, signed by `tls.ca`, to roles'),
});
export type AccountSettings = z.output<typeof accounts>;

const isOrigin = (text: string): boolean => URL.canParse(text) && new URL(text).origin === text;

/** 10.0.0.0/8, 2001:db8::/32, or one address. */
const network = z.string().refine(isNetwork, 'expected an address or a network, as 10.0.0.0/8');

export const config = z.strictObject({
  host: z
    .string()
    .min(1)
    .overwrite(unbracketed)
    .refine(isHost, 'expected an address or a name without a port, as 127.0.0.1 or ::1')
    .default('127.0.0.1')
    .describe(
      'Address to listen on; one that other machines can reach requires `tls` and `accounts`',
    ),
  port: z.int().min(0).max(65_535).default(9441).describe('TCP port; 0 picks a free one'),
  shows: z
    .array(z.enum(PARTS))
    .min(1)
    .default(['chain', 'feedback', 'enforcement'])
    .describe('The components that run on this node; a request for any other gets 503 at once'),
  from: z
    .string()
    .min(1)
    .default('v1')
    .describe('The validator whose chain and state the API shows'),
  validators: z
    .array(z.string().min(1))
    .max(100)
    .default(['v1', 'v2', 'v3', 'v4'])
    .describe('The validators of this node whose consensus status the API shows'),
  operatorTokenFile: z
    .string()
    .min(1)
    .optional()
    .describe(
      'File with the token that authorises the emergency brake, relative to the working directory. Without it and without accounts, the API is read-only',
    ),
  tls: tls.optional().describe('Serves HTTPS instead of HTTP'),
  accounts: accounts
    .optional()
    .describe('Users, roles and tokens; without them, only this machine can use the API'),
  allowFrom: z
    .array(network)
    .max(1000)
    .default([])
    .describe(
      'Addresses and networks that may call, in addition to this machine; an empty list allows all',
    ),
  allowedOrigins: z
    .array(z.string().refine(isOrigin, 'expected an origin, as https://status.example'))
    .max(100)
    .default([])
    .describe(
      'Origins whose pages may call with a token (CORS); an empty list allows no other origin',
    ),
  trustedProxies: z
    .array(network)
    .max(100)
    .default([])
    .describe('Proxies whose X-Forwarded-For header is trusted'),
  answerMs: z
    .int()
    .min(10)
    .max(30_000)
    .default(2000)
    .describe('How long an actor may take to respond before the client gets 503'),
  requestsMax: z
    .int()
    .min(1)
    .max(10_000)
    .default(64)
    .describe(
      'Concurrent requests; further reads get 503 with Retry-After. Changes have 8 more slots. Logins and `/health` are counted separately',
    ),
  processorPercentMax: z
    .int()
    .min(1)
    .max(100)
    .default(30)
    .describe(
      'Share of a core that responses may use while more than 100 requests a second arrive; above it, reads get 503 with Retry-After',
    ),
  connectionsMax: z
    .int()
    .min(1)
    .max(10_000)
    .default(256)
    .describe(
      'Open TCP connections; a further one replaces the longest idle one. With `accounts`, one address may use a quarter of them',
    ),
  requestMs: z
    .int()
    .min(100)
    .max(120_000)
    .default(10_000)
    .describe(
      'How long a client may take to send a request or pause while reading the response, and how long the node may take to respond',
    ),
  bodyBytesMax: z
    .int()
    .min(1)
    .max(16 << 20)
    .default(64 << 10)
    .describe('Largest request body; larger ones get 413'),
  liveClientsMax: z
    .int()
    .min(0)
    .max(1000)
    .default(16)
    .describe('Concurrent clients of the live stream; further ones get 503'),
  liveMs: z
    .int()
    .min(10)
    .max(60_000)
    .default(2000)
    .describe('Interval between two overviews on the live stream'),
});

export type ApiConfig = z.output<typeof config>;
