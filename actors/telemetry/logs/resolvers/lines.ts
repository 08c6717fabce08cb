/**
 * Parses the text after the timestamp in lines of dnsmasq, Unbound, BIND, CoreDNS and PowerDNS Recursor. Attackers control the queried
 * names, and in syslog also parts of other programs' lines. Each pattern must therefore match the whole line.
 */

export type Query = {
  readonly client: string;
  /** Undefined where the log does not say. */
  readonly port?: string | undefined;
  readonly server?: string | undefined;
  readonly isTcp?: boolean;
  /** Special characters are escaped like `\x2e`. The name is undefined if the resolver did not log it. */
  readonly name: string | undefined;
  readonly type: string;
};

export type Said =
  /** `key` matches the query with its answer, and is undefined if the resolver never logs answers. */
  | { readonly kind: 'query'; readonly query: Query; readonly key: string | undefined }
  /** An answer that repeats its query. `key` is undefined if the query has no line of its own. */
  | {
      readonly kind: 'reply';
      readonly query: Query;
      readonly key: string | undefined;
      readonly isLost: boolean;
    }
  /** An answer of PowerDNS, which has its own time. `isLost` is undefined if it repeats the last answer for `key` from a cache. */
  | {
      readonly kind: 'cacheable';
      readonly query: Query;
      readonly key: string;
      readonly time: string;
      readonly isLost: boolean | undefined;
    }
  /** A dnsmasq record, which answers all pending queries for its name. After a CNAME, the same process logs the target name. */
  | {
      readonly kind: 'record';
      readonly key: string;
      readonly process: string;
      readonly is: 'alias' | 'lost' | 'found';
    };

/** Syslog puts a host before the program name, and BusyBox adds a facility. Unlike the program name, neither ends in a colon. */
const HOST = String.raw`(?:[\w.:-]*\w ){0,2}`;
/** The time that dnsmasq and Unbound write themselves. In a journal of standard error, it follows the journal's own prefix. */
const OWN_TIME = String.raw`[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d `;
const ISO_TIME = String.raw`\d{4}-\d\d-\d\dT[\d:.+Z-]+ `;
const ADDRESS = String.raw`[\da-f.:]+`;
const SCOPE = String.raw`(?:%[\w.-]+)?`;
const NO_SUCH_NAME = 'NXDOMAIN';

/** Extracts the number of a type for which the resolver has no name: `TYPE65`, `type=65`. */
const typeOf = (type: string): string => type.replace(/^type=?(?=\d+$)/i, '');

/** With `log-queries=extra`, a number and the client's port come first. */
const DNSMASQ = new RegExp(
  String.raw`^${HOST}(?:dnsmasq(?:\[\d+\])?: (?:${OWN_TIME})?)?dnsmasq(?<process>\[\d+\])?: (?:(?<protocol>UDP|TCP) )?(?:\d+ ${ADDRESS}${SCOPE}/(?<port>\d+) )?(?<words>.*)$`,
);
/** Names may contain spaces, so the client is taken from the end of the line. */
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

/** Lines that systemd captures from standard error have Unbound's own prefix after the journal's prefix. */
const UNBOUND = new RegExp(
  String.raw`^${HOST}(?:unbound(?:\[\d+\])?: (?:(?:\[\d{10}\] |${OWN_TIME}|${ISO_TIME})unbound)?|unbound)\[\d+:[\da-f]+\] (?:info|query|reply): ` +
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

/** Matches only recursive queries (`+`). Other resolvers send non-recursive queries for this server's own zones. */
const BIND = new RegExp(
  String.raw`^(?:${HOST}named(?:\[\d+\])?: (?:\d\d-[A-Z][a-z]{2}-\d{4} [\d:.]+ |${ISO_TIME})?)?(?:queries: )?(?:info: )?client (?:@0x[\da-f]+ )?` +
    String.raw`(?<client>${ADDRESS})${SCOPE}#(?<port>\d+)(?:/key \S+)? \(\S+\): (?:view [^:]+: )?` +
    String.raw`query: (?<name>\S+) IN (?<type>[\w-]+) \+(?<flags>\S*) \((?<server>${ADDRESS})${SCOPE}\)(?: \[ECS \S+\])?$`,
);

/** Converts zone file escapes (RFC 1035, 5.1), such as `\032` and `\.`, to hexadecimal escapes. */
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

/** The default format of the plugin `log`. A space or a quotation mark in a name has a backslash before it. */
const COREDNS = new RegExp(
  String.raw`^(?:${HOST}coredns(?:\[\d+\])?: )?\[INFO\] \[?(?<client>${ADDRESS})${SCOPE}\]?:(?<port>\d+) - \d+ ` +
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

const FIELD = String.raw` ([\w-]+)="((?:\\.|[^\\"])*)"`;
const FIELDS = new RegExp(FIELD, 'g');
/** A structured line with an answer. The line with the question adds nothing to it. */
const RECURSOR = new RegExp(
  String.raw`^(?:${HOST}pdns[-_]recursor(?:\[\d+\])?: (?:${OWN_TIME})?)?` +
    `msg="(?:Answer|(?:Question|TCP question) answered from packet cache)"(?<fields>(?:${FIELD})+)$`,
);
/** With the PROXY protocol, the address of dnsdist follows that of its client. */
const REMOTE = new RegExp(String.raw`^\[?(?<client>${ADDRESS})${SCOPE}\]?:(?<port>\d+)(?: |$)`);
const RCODE_NO_SUCH_NAME = '3';

const recursor = (text: string): Said | undefined => {
  const fields = RECURSOR.exec(text)?.groups?.fields;
  if (fields === undefined) return undefined;
  const values: { readonly [key: string]: string | undefined } = Object.fromEntries(
    fields.matchAll(FIELDS).map(([, key = '', value]) => [key, value] as const),
  );
  const { ts: time, qname, qtype, proto, rcode, rd, remote = '', source = remote } = values;
  const { client, port } = REMOTE.exec(source)?.groups ?? {};
  if (!time || !qname || !qtype || client === undefined || rd === '0') return undefined;
  // The name is escaped twice: as in a zone file, and then as a quoted value.
  const name = fromZoneText(qname.replace(/\\(.)/g, '$1'));
  const query = { client, port, name, type: typeOf(qtype), isTcp: proto === 'tcp' };
  const isLost = rcode === undefined ? undefined : rcode === RCODE_NO_SUCH_NAME;
  return { kind: 'cacheable', query, key: `${name.toLowerCase()} ${qtype}`, time, isLost };
};

const parsed = (text: string): Said | undefined =>
  dnsmasq(text) ?? unbound(text) ?? bind(text) ?? coredns(text) ?? recursor(text);

/** A syslog server may chain host names, and after RFC 5424 it writes the tag without a colon, or with a second space. */
const RELAYED =
  /^[\w.:/@-]*\w ((?:dnsmasq|unbound|named|coredns|pdns[-_]recursor)(?:\[\d+\])?):? {1,2}/;

/** Undefined for a line of another program, or about something else. */
export const saidIn = (text: string): Said | undefined =>
  parsed(text) ?? (RELAYED.test(text) ? parsed(text.replace(RELAYED, '$1: ')) : undefined);
