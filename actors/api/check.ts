/** What can be known of the API's settings before the start. */
import { actorsOf, type TopologyCheck, type TopologyView } from '#runtime/topology/view.ts';
import { type ApiConfig, config } from './config.ts';
import { isLoopback } from './http/loopback.ts';

/** Names of the branches that hold such an actor. */
const branchesWith = (topology: TopologyView, actor: string): readonly string[] =>
  actorsOf(topology, actor).flatMap((one) => one.branch.at(-1) ?? []);

/** A node without validators has nothing to name; one that has some is meant to name one of them. */
const unknownBranch = (name: string, known: readonly string[], what: string): string | undefined =>
  known.length === 0 || known.includes(name)
    ? undefined
    : `no branch ${name} with ${what}; there are ${known.join(', ')}`;

/** Whom others can reach has to know who they are, and to keep what they say from others. */
const exposure = ({ host, tls, accounts }: ApiConfig): string | undefined => {
  if (isLoopback(host) || (tls !== undefined && accounts !== undefined)) return undefined;
  const missing = [tls ?? 'tls', accounts ?? 'accounts'].filter((one) => typeof one === 'string');
  return `others can reach ${host}, so the API needs ${missing.join(' and ')} (docs/accounts.md); or listen on 127.0.0.1`;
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
    ['trustedProxies', idle],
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
