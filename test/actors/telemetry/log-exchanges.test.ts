/** Web requests and logins that logs tell reach the engines, as their packets would. */
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { eveFormat } from '#actors/telemetry/logs/eve.ts';
import { isFlow } from '#actors/telemetry/logs/format.ts';
import { zeekFormat } from '#actors/telemetry/logs/zeek.ts';
import { EXCHANGE, intrusionCodeOf } from '#proto/exchange.ts';
import { intrusionCode } from '#proto/intrusions.ts';
import { anyCharacter } from '#test/kit/any-character.ts';
import { judgedLog, type Logs } from '#test/kit/traffic/judged-log.ts';
import { jsonLines, zeekColumns } from '#test/lab/zeek.ts';

const T = 1_700_000_000.25;
const [CLIENT, SERVER] = ['203.0.113.50', '10.0.0.20'];

type Request = {
  readonly at: number;
  readonly target: string;
  readonly status?: number;
  readonly client?: string;
  readonly agent?: string;
  readonly forwardedFor?: string;
  readonly password?: string;
};

const iso = (at: number): string => new Date((T + at) * 1e3).toISOString().replace('Z', '000+0000');
const eventOf = (at: number, type: string, port: number, client = CLIENT) => ({
  ...{ timestamp: iso(at), event_type: type, src_ip: client, src_port: 40_000 + Math.round(at) },
  ...{ dest_ip: SERVER, dest_port: port, proto: 'TCP' },
});

const httpEvent = ({
  at,
  target,
  status = 200,
  client,
  agent,
  forwardedFor,
  password,
}: Request) => ({
  ...eventOf(at, 'http', 80, client),
  http: {
    ...{ hostname: 'shop.example', url: target, http_method: 'GET', status, length: 300 },
    ...{ http_user_agent: agent, xff: forwardedFor },
    request_headers: password && [
      { name: 'Authorization', value: `Basic ${btoa(`ada:${password}`)}` },
    ],
  },
});

const httpLine = ({
  at,
  target,
  status = 200,
  client,
  agent,
  forwardedFor,
  password,
}: Request) => ({
  ...{ ts: T + at, 'id.orig_h': client ?? CLIENT, 'id.orig_p': 40_000 },
  ...{ 'id.resp_h': SERVER, 'id.resp_p': 80, method: 'GET', host: 'shop.example' },
  ...{ uri: decodeURIComponent(target), user_agent: agent, request_body_len: 0 },
  ...{ response_body_len: 300, status_code: status, username: password && 'ada', password },
  proxied: forwardedFor && [`X-FORWARDED-FOR -> ${forwardedFor}`],
});

const LOOKUP = {
  ...{ ts: T, 'id.orig_h': SERVER, 'id.orig_p': 5_000, 'id.resp_h': '10.0.0.1', 'id.resp_p': 53 },
  ...{ proto: 'udp', orig_pkts: 1, orig_ip_bytes: 60, resp_pkts: 1, resp_ip_bytes: 90 },
};

const beside = (http: string): Logs => ({ 'conn.log': jsonLines([LOOKUP]), 'http.log': http });

const WRITERS: readonly (readonly [string, string, (all: readonly Request[]) => Logs])[] = [
  ['eve.json', 'eve', (all) => ({ 'eve.json': jsonLines(all.map(httpEvent)) })],
  ['http.log as JSON', 'zeek', (all) => beside(jsonLines(all.map(httpLine)))],
  ['http.log in columns', 'zeek', (all) => beside(zeekColumns('http', all.map(httpLine)))],
];

const times = <Item>(count: number, perSecond: number, make: (at: number, k: number) => Item) =>
  Array.from({ length: count }, (_, k) => make(k / perSecond, k));

/** Letters that are no digits to the base of 16, so that each name is another one. */
const wordOf = (k: number): string =>
  [...`${k}`].map((digit) => 'ghijklmnop'[Number(digit)]).join('');

const threatsIn = async (kind: string, logs: Logs): Promise<readonly string[]> => {
  const { incidents, counters } = await judgedLog(kind, logs);
  expect(counters).not.toHaveProperty('rows_malformed');
  return [...new Set(incidents.map(({ type }) => type))];
};

describe.each(WRITERS)('in %s', (_, kind, write) => {
  const search = (at: number, k: number): Request => ({ at, target: `/${wordOf(k)}`, status: 404 });
  const login = (at: number, password?: string): Request => ({
    ...{ at, target: '/admin', status: 401 },
    ...(password !== undefined && { password }),
  });

  test.each<[string, string, readonly Request[]]>([
    ['a flood over one connection', 'dos', times(900, 100, (at) => ({ at, target: '/a' }))],
    ['a search for what a server has', 'port_scan', times(40, 5, search)],
    ['one request that would break in', 'malware_c2', [{ at: 1, target: "/?id=1'%20or%201=1--" }]],
    ['guessed passwords', 'brute_force', times(20, 2, (at, k) => login(at, `secret${k}`))],
  ])('%s is reported', async (_, threat, requests) => {
    expect(await threatsIn(kind, write(requests))).toEqual([threat]);
  });

  test.each<[string, boolean, (k: number) => Partial<Request>]>([
    ['the same address', true, () => ({})],
    ['ever another one', false, (k) => ({ target: `/item/${k}` })],
    ['the same, passed on by a proxy', false, () => ({ forwardedFor: '198.51.100.1' })],
  ])('3,000 requests for %s lead to a drop: %s', async (_, isDropped, more) => {
    const requests = times(3_000, 1_000, (at, k) => ({ at, target: '/a', ...more(k) }));
    const { incidents } = await judgedLog(kind, write(requests));
    expect(incidents.at(-1)).toMatchObject({ type: 'dos', spoofable: !isDropped });
  });

  test.each<[string, readonly Request[]]>([
    ['refusals of who brings no password', times(60, 2, (at) => login(at))],
    ['refusals of the same old password', times(60, 2, (at) => login(at, 'old'))],
    [
      'misses of a client of a store',
      times(40, 5, (at, k) => ({ ...search(at, k), agent: 'rclone/v1.60' })),
    ],
    [
      'the mistakes of the visitors of a proxy',
      times(20, 1 / 3, (at, k) => ({
        ...{ ...login(at, `secret${k}`), client: '10.0.0.3', forwardedFor: `198.51.100.${k}` },
      })),
    ],
  ])('%s are no attack', async (_, requests) => {
    expect(await threatsIn(kind, write(requests))).toEqual([]);
  });
});

describe('logins in eve.json', () => {
  const ftp = (code: string) => (at: number, k: number) => ({
    ...eventOf(at, 'ftp', 21),
    ftp: { command: 'PASS', command_data: `secret${k}`, completion_code: [code] },
  });
  const smb = (code: string) => (at: number) => ({
    ...eventOf(at, 'smb', 445),
    smb: { command: 'SMB2_COMMAND_SESSION_SETUP', status_code: code },
  });
  const mqtt = (code: number) => (at: number) => ({
    ...eventOf(at, 'mqtt', 1_883),
    mqtt: { connect: {}, connack: { return_code: code } },
  });
  const kerberos = (code: string) => (at: number) => ({
    ...{ timestamp: iso(at), event_type: 'krb5', proto: 'UDP', krb5: { error_code: code } },
    ...{ src_ip: SERVER, src_port: 88, dest_ip: CLIENT, dest_port: 40_000 },
  });
  const incidentsOf = async (events: readonly object[]) =>
    (await judgedLog('eve', { 'eve.json': jsonLines(events) })).incidents;

  type Event = (at: number, k: number) => object;

  test.each<[string, Event, Event]>([
    ['FTP', ftp('530'), ftp('230')],
    ['SMB', smb('0xc000006d'), smb('0xc0000016')],
    ['MQTT', mqtt(5), mqtt(0)],
    ['Kerberos', kerberos('KDC_ERR_PREAUTH_FAILED'), kerberos('KDC_ERR_PREAUTH_REQUIRED')],
  ])('of %s count where they were refused', async (_, refused, other) => {
    const [first] = await incidentsOf(times(30, 1, refused));
    expect(first).toMatchObject({ type: 'brute_force' });
    expect(JSON.stringify(first)).toContain(CLIENT);
    expect(await incidentsOf([httpEvent({ at: 0, target: '/' }), ...times(30, 1, other)])).toEqual(
      [],
    );
  });

  test('that were right excuse short sessions', async () => {
    const sessions = times(30, 1, (at) => ({
      ...eventOf(at, 'flow', 21),
      flow: {
        ...{ pkts_toserver: 9, pkts_toclient: 9, bytes_toserver: 660, bytes_toclient: 760 },
        ...{ start: iso(at), end: iso(at + 0.4) },
      },
      tcp: { tcp_flags_ts: '1b', tcp_flags_tc: '1b' },
    }));
    expect(await incidentsOf(sessions)).toMatchObject([{ type: 'brute_force' }]);
    expect(await incidentsOf([...times(30, 1, ftp('230')), ...sessions])).toEqual([]);
  });
});

const exchangeIn = (line: object) => {
  const told = eveFormat().line(JSON.stringify(line));
  return isFlow(told) ? told.exchange : undefined;
};

test('what a client writes into a request stays where it stood', () => {
  const forged = '\r\nX-Forwarded-For: 198.51.100.1';
  for (const request of [{ target: `/a${forged}` }, { target: '/a', agent: `curl${forged}` }]) {
    const { bits } = exchangeIn(httpEvent({ at: 0, ...request }))!;
    expect(bits & EXCHANGE.passedOn).toBe(0);
  }
  const { bits } = exchangeIn(
    httpEvent({ at: 0, target: '/a', agent: '$\x7bjndi:ldap://a.example/b}' }),
  )!;
  expect(intrusionCodeOf(bits)).toBe(intrusionCode('lookups'));
});

test('any value in any field gives a record, another event, or a fault without the password', () => {
  const request = { at: 0, target: '/a', agent: 'a', forwardedFor: 'b', password: 'sesame' };
  const event = httpEvent(request);
  const value = fc.oneof(fc.jsonValue(), fc.string({ unit: anyCharacter, maxLength: 2_000 }));
  const changed = (fields: object, at: number, to: unknown): object => {
    const names = Object.keys(fields);
    return { ...fields, [names[at % names.length]!]: to };
  };
  const property = fc.property(fc.nat(), value, (at, to) => {
    const told = [
      zeekFormat().line(JSON.stringify(changed(httpLine(request), at, to))),
      eveFormat().line(JSON.stringify(changed(event, at, to))),
      ...['http', 'ftp', 'smb', 'mqtt', 'krb5'].map((type) => {
        const said = { ...event.http, command: 'PASS', completion_code: [], connack: {} };
        return eveFormat().line(
          JSON.stringify({ ...event, event_type: type, [type]: changed(said, at, to) }),
        );
      }),
    ];
    expect(JSON.stringify(told)).not.toContain('sesame');
  });
  fc.assert(property, { seed: 13, numRuns: 250 });
});
