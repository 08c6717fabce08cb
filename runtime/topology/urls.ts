/**
 * Warns of malformed URLs and hosts in settings. They are no errors, because a node must block attacks even without its collector, its
 * database or its notifications, and the line may be that of another node. No text from here quotes a URL.
 */
import { isHost } from '#native/host-names.ts';
import { ENCODE, hasStrayAt, serversOf, withHost } from '#native/postgres.ts';
import { PORT_MAX } from '#proto/ip.ts';
import { actorsOf, type CheckMessage, type TopologyView } from './view.ts';

/** Returns what is wrong with a text, or undefined. */
type Fault = (text: string) => string | undefined;
/** The checks by the paths of their settings, such as `redis.url`. */
type Faults = { readonly [setting: string]: Fault };

const INVALID = `not a valid URL: check the host and the port (1 to ${PORT_MAX}), and ${ENCODE}`;

export const urlFault: Fault = (url) => {
  try {
    const { username, password, port } = new URL(url);
    decodeURIComponent(`${username}:${password}`);
    return port === '0' ? INVALID : undefined;
  } catch {
    return INVALID;
  }
};

/** `pg` encodes a URL with a space or a bare percent sign in this way. So such a password works, but not beside an IPv6 address. */
const asPgReads = (url: string): string =>
  / |%[\da-f]?[^\da-f]/i.test(url)
    ? encodeURI(url.toWellFormed()).replaceAll(/%25(\d\d)/g, '%$1')
    : url;

export const tableFault: Fault = (url) =>
  serversOf(url).length > 1
    ? 'only database.url may list several hosts'
    : urlFault(withHost(asPgReads(url)));

const databaseFault: Fault = (url) =>
  url === 'embedded' ? undefined : serversOf(url).map(tableFault).find(Boolean);

export const redisFault: Fault = (url) => {
  if (urlFault(url) !== undefined || hasStrayAt(url)) return INVALID;
  const { protocol, pathname, search } = new URL(url);
  if (protocol === 'redis:' && /[?&](?:sslrootcert|sslcert|sslkey)=/.test(search))
    return 'the certificates are ignored and nothing is encrypted: begin the URL with rediss://';
  const isNumber = /^\/?\d*$/.test(pathname);
  return isNumber ? undefined : 'only the number of a database may follow the port';
};

export const hostFault: Fault = (host) =>
  isHost(host) ? undefined : 'expected a name or an address, without a scheme or a port';

export const faultsIn = (settings: unknown, faults: Faults, prefix: string): CheckMessage[] =>
  Object.entries(faults).flatMap(([setting, faultOf]) => {
    const value = setting.split('.').reduce((here, key) => Object(here)[key], settings);
    const message = typeof value === 'string' ? faultOf(value) : undefined;
    return message === undefined ? [] : [{ path: `${prefix}${setting}`, message }];
  });

/** Applies the checks to the settings of every actor of that kind. */
export const urlWarnings = (topology: TopologyView, actor: string, faults: Faults) =>
  actorsOf(topology, actor).flatMap(({ path, config }) =>
    faultsIn(config, faults, `${path}.config.`),
  );

export const sectionUrlWarnings = (sections: object): CheckMessage[] =>
  faultsIn(sections, { 'node.otlp.url': urlFault, 'database.url': databaseFault }, '');
