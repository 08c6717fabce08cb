/**
 * What the lines of dnsmasq, Unbound, BIND and CoreDNS say behind their time. Strangers choose names, and in syslog they choose parts of other
 * programs' lines as well: so each pattern holds from the first character to the last, and nothing is searched for within a line.
 */

export type Query = {
  readonly client: string;
  /** Undefined where the log does not say. */
  readonly port?: string | undefined;
  readonly server?: string | undefined;
  readonly isTcp?: boolean;
  /** With `\x2e` and the like for odd characters; undefined where the program has kept it to itself. */
  readonly name: string | undefined;
  readonly type: string;
};

export type Said =
  /** `key`: by which its answer is known; undefined where none is ever logged. */
  | { readonly kind: 'query'; readonly query: Query; readonly key: string | undefined }
  /** It repeats one question. `key`: undefined where the question has no line of its own. */
  | {
      readonly kind: 'reply';
      readonly query: Query;
      readonly key: string | undefined;
      readonly isLost: boolean;
    }
  /** One record of dnsmasq's, for all who wait for that name. Behind an alias, that process goes on with the name that it stands for. */
  | {
      readonly kind: 'record';
      readonly key: string;
      readonly process: string;
      readonly is: 'alias' | 'lost' | 'found';
    };

/** Syslog puts a host before the program, and that of BusyBox a facility as well. Neither ends in a colon, as programs do. */
const HOST = String.raw`(?:[\w.:-]*\w ){0,2}`;
const ADDRESS = String.raw`[\da-f.:]+`;
const SCOPE = String.raw`(?:%[\w.-]+)?`;
const NO_SUCH_NAME = 'NXDOMAIN';

/** A type that a program has no name for: `TYPE65`, `type=65`. */
const typeOf = (type: string): string => type.replace(/^type=?(?=\d+$)/i, '');

/** With `log-queries=extra`, a number and the client's port come first. */
const DNSMASQ = new RegExp(
  String.raw`^${HOST}dnsmasq(?<process>\[\d+\])?: (?:(?<protocol>UDP|TCP) )?(?:\d+ ${ADDRESS}/(?<port>\d+) )?(?<words>.*)$`,
);
/** Names may have spaces, so the client is what stands last. */
const DNSMASQ_QUERY = new RegExp(
  String.raw`^query\[(?<type>[\w=-]+)\] (?<name>.+) from (?<client>${ADDRESS})$`,
);
const DNSMASQ_RECORD = /^(?:reply|cached|cached-stale|config) (?<name>.+?) is (?<value>.*)$/;
const UNPRINTABLE = '<name unprintable>';

const dnsmasq = (text: string): Said | undefined => {
  const { process = '', protocol, port, words } = DNSMASQ.exec(text)?.groups ?? {};
  if (words === undefined) return undefined;
  const { name, client, type, value } =
    (DNSMASQ_QUERY.exec(words) ?? DNSMASQ_RECORD.exec(words))?.groups ?? {};
  if (name === undefined) return undefined;
  const key = `dnsmasq ${name.toLowerCase()}`;
  if (client === undefined || type === undefined) {
    const isLost = value === NO_SUCH_NAME || value?.startsWith(`${NO_SUCH_NAME} (`) === true;
    const is = value?.startsWith('<CNAME>') === true ? 'alias' : isLost ? 'lost' : 'found';
    return { kind: 'record', key, process, is };
  }
  const plain = name === UNPRINTABLE ? undefined : name.replaceAll('\\', '\\x5c');
  const query = { client, port, isTcp: protocol === 'TCP', name: plain, type: typeOf(type) };
  return { kind: 'query', query, key };
};

/** What systemd takes from standard error has the beginning of Unbound's own file behind that of the journal. */
const UNBOUND = new RegExp(
  String.raw`^${HOST}(?:unbound(?:\[\d+\])?: (?:\[\d{10}\] unbound)?|unbound)\[\d+:[\da-f]+\] (?:info|query|reply): ` +
    String.raw`(?<client>${ADDRESS}) (?<name>\S+) (?<type>[\w-]+) IN(?: (?<code>\w+) \d+\.\d+ [01] \d+(?: .*)?)?$`,
);

const unbound = (text: string): Said | undefined => {
  const { client, name, type, code } = UNBOUND.exec(text)?.groups ?? {};
  if (client === undefined || name === undefined || type === undefined) return undefined;
  const query = { client, name, type: typeOf(type) };
  const key = `unbound ${client} ${name.toLowerCase()} ${type}`;
  if (code === undefined) return { kind: 'query', query, key };
  return { kind: 'reply', query, key, isLost: code === NO_SUCH_NAME };
};

/** Only with `+`: the client wants the name looked up. Other resolvers ask without it, for zones that this server has itself. */
const BIND = new RegExp(
  String.raw`^(?:${HOST}named(?:\[\d+\])?: )?(?:queries: )?(?:info: )?client (?:@0x[\da-f]+ )?` +
    String.raw`(?<client>${ADDRESS})${SCOPE}#(?<port>\d+)(?:/key \S+)? \(\S+\): (?:view [^:]+: )?` +
    String.raw`query: (?<name>\S+) IN (?<type>[\w-]+) \+(?<flags>\S*) \((?<server>${ADDRESS})${SCOPE}\)(?: \[ECS \S+\])?$`,
);

/** From the escapes of zone files (RFC 1035, 5.1): `\032` and `\.`. */
const fromZoneText = (name: string): string =>
  name.replace(/\\(\d{3}|.)/g, (_, code: string) => {
    const byte = code.length === 3 ? Number(code) : code.charCodeAt(0);
    return `\\x${(byte & 0xff).toString(16).padStart(2, '0')}`;
  });

const bind = (text: string): Said | undefined => {
  const { client, port, name, type, flags = '', server } = BIND.exec(text)?.groups ?? {};
  if (client === undefined || name === undefined || type === undefined) return undefined;
  const asked = { name: fromZoneText(name), type: typeOf(type), isTcp: flags.includes('T') };
  return { kind: 'query', query: { client, port, server, ...asked }, key: undefined };
};

/**
 * The default format of the plugin `log`, as a container runtime (CRI), `kubectl logs --timestamps` or syslog passes it on. A space
 * or a quotation mark in a name has a backslash before it.
 */
const COREDNS = new RegExp(
  String.raw`^(?:stdout F |${HOST}coredns(?:\[\d+\])?: )?\[INFO\] \[?(?<client>${ADDRESS})${SCOPE}\]?:(?<port>\d+) - \d+ ` +
    String.raw`"(?<type>[\w-]+) IN (?<name>(?:\\.|[^\\ ])+) (?<protocol>udp|tcp) \d+ (?:true|false) \d+" ` +
    String.raw`(?<code>[\w-]+) (?<flags>[a-z,]+|-) \d+ [\d.]+s$`,
);

const coredns = (text: string): Said | undefined => {
  const { client, port, name, type, protocol, code, flags = '' } = COREDNS.exec(text)?.groups ?? {};
  if (client === undefined || name === undefined || type === undefined) return undefined;
  // As with BIND, only recursive queries count. A query that no server has answered is logged without flags.
  if (flags !== '-' && !flags.split(',').includes('rd')) return undefined;
  const asked = { name: fromZoneText(name), type: typeOf(type), isTcp: protocol === 'tcp' };
  const query = { client, port, ...asked };
  return { kind: 'reply', query, key: undefined, isLost: code === NO_SUCH_NAME };
};

/** Undefined for a line of another program, or about something else. */
export const saidIn = (text: string): Said | undefined =>
  dnsmasq(text) ?? unbound(text) ?? bind(text) ?? coredns(text);
