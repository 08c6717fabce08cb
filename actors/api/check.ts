/** Validates the API's settings before the node starts. */
import { fileWarnings } from '#runtime/topology/files.ts';
import { urlFault, urlWarnings } from '#runtime/topology/urls.ts';
import {
  actorsOf,
  localActorsOf,
  type TopologyCheck,
  type TopologyView,
  type TopologyWarn,
} from '#runtime/topology/view.ts';
import { type ApiConfig, config } from './config.ts';
import { isLoopback } from './http/loopback.ts';
import { certificateFault } from './http/tls.ts';

/** Names of the branches that hold such an actor. */
const branchesWith = (topology: TopologyView, actor: string): readonly string[] =>
  actorsOf(topology, actor).flatMap((one) => one.branch.at(-1) ?? []);

/** If the node has validators, the name must be one of them. Otherwise it is not checked. */
const unknownBranch = (name: string, known: readonly string[], what: string): string | undefined =>
  known.length === 0 || known.includes(name)
    ? undefined
    : `no branch ${name} with ${what}; there are ${known.join(', ')}`;

/** An API that other machines can reach must authenticate its callers and encrypt their traffic. */
const exposure = ({ host, tls, accounts }: ApiConfig): string | undefined => {
  if (isLoopback(host) || (tls !== undefined && accounts !== undefined)) return undefined;
  const missing = [tls ?? 'tls', accounts ?? 'accounts'].filter((one) => typeof one === 'string');
  return `others can reach ${host}, so the API needs ${missing.join(' and ')} (docs/accounts.md); or listen on 127.0.0.1`;
};

/** The HTTP library refuses such a network at the start, in words that name no setting. */
const trustsAll = ({ trustedProxies }: ApiConfig): string | undefined => {
  const all = trustedProxies.find((one) => /\/0+$/.test(one));
  return all && `${all} would let any client choose its address: name the network of the proxies`;
};

const problemsOf = (topology: TopologyView, path: string, settings: ApiConfig) => {
  const { from, validators, shows, accounts, trustedProxies } = settings;
  const idle =
    trustedProxies.length > 0 && accounts === undefined
      ? 'proxies are for clients of other machines, who need accounts (docs/accounts.md)'
      : undefined;
  const unsigned =
    Object.keys(accounts?.certificates ?? {}).length > 0 && settings.tls?.ca === undefined
      ? 'client certificates need an authority that has signed them: set api.tls.ca'
      : undefined;
  const replicas = branchesWith(topology, 'replica');
  const found: readonly (readonly [string, string | undefined])[] = [
    ['host', exposure(settings)],
    ['trustedProxies', idle ?? trustsAll(settings)],
    ['accounts.certificates', unsigned],
    ['from', unknownBranch(from, branchesWith(topology, 'executor'), 'an executor')],
    ...validators.map(
      (name, k) => [`validators.${k}`, unknownBranch(name, replicas, 'a replica')] as const,
    ),
  ];
  const known = shows.includes('chain') ? found : found.slice(0, 3);
  return known.flatMap(([setting, message]) =>
    message === undefined ? [] : [{ path: `${path}.config.${setting}`, message }],
  );
};

export const check: TopologyCheck = (topology) =>
  actorsOf(topology, 'api').flatMap((actor) =>
    problemsOf(topology, actor.path, config.parse(actor.config)),
  );

/** These are no errors, because commands such as `panic` and `users` read the topology too, and need no certificate. */
const certificateWarnings = (topology: TopologyView) =>
  localActorsOf(topology, 'api').flatMap((actor) => {
    const { tls } = config.parse(actor.config);
    const message = tls && certificateFault(tls);
    return message === undefined ? [] : [{ path: `${actor.path}.config.tls`, message }];
  });

/** `fetch` refuses a URL with a login. */
const issuerFault = (url: string): string | undefined =>
  /^[^/]*\/\/[^/?#]*@/.test(url) ? 'expected a URL without a user and a password' : urlFault(url);

export const warn: TopologyWarn = (topology) => [
  ...certificateWarnings(topology),
  ...urlWarnings(topology, 'api', { 'accounts.oidc.issuer': issuerFault }),
  ...fileWarnings(topology, 'api', ['accounts.oidc.clientSecretFile']),
];
