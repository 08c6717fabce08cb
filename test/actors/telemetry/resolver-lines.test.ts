/** The lines of resolvers: in their own files, through syslog and journalctl, and in the logs of containers. */
import fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { isFlow } from '#actors/telemetry/logs/format.ts';
import { resolverFormat } from '#actors/telemetry/logs/resolvers/format.ts';
import { anyCharacter } from '#test/kit/any-character.ts';
import {
  BIND,
  COREDNS,
  DNSMASQ,
  dnsmasq,
  RECURSOR,
  read,
  said,
  UNBOUND,
  unbound,
  WRITTEN_S,
  wordsOf,
} from '#test/kit/traffic/resolver-lines.ts';

const AT = '2026-12-27T00:33:37.403764Z';
const inDocker = (line: string, end = '\n'): string =>
  JSON.stringify({ log: line + end, stream: 'stderr', time: AT });
const inRfc5424 = (line: string): string =>
  `<30>1 ${AT} gw unbound 7 - [meta sequenceId="1"] ${line.replace(/^.*?unbound/, '')}`;

describe('a log tells who asked for what, and no port or server that it does not name', () => {
  test('dnsmasq', () => {
    expect(said(DNSMASQ)).toEqual([
      '10.0.0.20:0 > :::53 4+example.org',
      '10.0.0.20:0 > :::53 2+example.org unusual lost',
      '10.0.0.20:0 > :::53 9+example.org lost',
      'dnsmasq does not write names with unprintable characters',
      'fd00::20:37250 > :::53 4+example.org lost',
    ]);
  });

  test('dnsmasq with log-queries=extra names the interface of a link-local client', () => {
    const lines = dnsmasq(
      '1 fe80::ab:1%eth0/46039 query[A] www.example.org from fe80::ab:1',
      '1 fe80::ab:1%eth0/46039 reply www.example.org is NXDOMAIN',
    );
    expect(said(lines)).toEqual(['fe80::ab:1:46039 > :::53 4+example.org lost']);
  });

  test('Unbound: each question once, whether it logs queries, replies or both', () => {
    const all = [
      '10.0.0.20:0 > :::53 2+example.org unusual',
      '10.0.0.20:0 > :::53 13+example.org lost',
      'fd00::20:0 > :::53 4+example.org lost',
    ];
    expect(said(UNBOUND)).toEqual(all);
    expect(said(UNBOUND.filter((line) => !line.endsWith('IN')))).toEqual(all);
    const unanswered = all.map((words) => words.replace(' lost', ''));
    expect(said(UNBOUND.filter((line) => line.endsWith('IN')))).toEqual(unanswered);
  });

  test('Unbound: a name of 253 letters, whose last label it leaves out', () => {
    const name = `${[63, 63, 63, 50].map((count) => 'a'.repeat(count)).join('.')}.tunnel.&`;
    expect(said(unbound(`10.0.0.20 ${name} A IN`))).toEqual(['10.0.0.20:0 > :::53 243+tunnel.-']);
  });

  test('BIND', () => {
    expect(said(BIND)).toEqual([
      '10.0.0.20:42932 > 10.0.0.53:53 2+example.org unusual',
      '10.0.0.20:35861 > 10.0.0.53:53 4+example.org tcp',
      '10.0.0.20:53248 > 10.0.0.53:53 13+example.org',
      '10.0.0.20:55439 > 10.0.0.53:53 4+example.org',
      'fd00::20:38920 > fd00::53:53 4+example.org',
    ]);
  });

  test('PowerDNS Recursor, also from its packet cache and behind the PROXY protocol', () => {
    expect(said(RECURSOR)).toEqual([
      '10.0.0.20:43782 > :::53 4+example.org',
      '10.0.0.20:58411 > :::53 4+example.org',
      '10.0.0.20:38637 > :::53 5+example.org lost',
      '10.0.0.20:56879 > :::53 5+example.org lost',
      '10.0.0.20:44471 > :::53 2+example.org tcp unusual lost',
      '10.0.0.20:33905 > :::53 2+example.org tcp unusual lost',
      '10.0.0.20:49358 > :::53 2+example.org unusual lost',
      '10.0.0.20:54724 > :::53 12+example.org lost',
      '10.0.0.20:39214 > :::53 23+example.org lost',
      'fd00::20:39544 > :::53 4+example.org lost',
      '10.0.0.77:2313 > :::53 3+example.org lost',
      '10.0.0.77:2313 > :::53 3+example.org lost',
    ]);
  });

  test('PowerDNS Recursor: a cached answer is the last one for its name', () => {
    const [, found = '', cached = ''] = RECURSOR;
    const lost = found.replace('rcode="0"', 'rcode="3"').replace('www', 'WWW');
    const told = said([cached, lost, cached, found, cached]);
    expect(told.map((words) => words.endsWith('lost'))).toEqual([false, true, true, false, false]);
  });

  test('CoreDNS', () => {
    expect(said(COREDNS)).toEqual([
      '10.0.0.20:35632 > :::53 4+example.org',
      '10.0.0.20:45005 > :::53 2+example.org tcp unusual',
      '10.0.0.20:50959 > :::53 5+example.org lost',
      '10.0.0.20:52774 > :::53 12+example.org',
      '10.0.0.20:40638 > :::53 7+example.net',
      'fd00::20:58107 > :::53 4+example.org',
    ]);
  });
});

test.each<[string, (line: string) => string]>([
  ['Docker', (line) => inDocker(line)],
  ['Docker with a terminal', (line) => inDocker(line, '\r\n')],
  ['Kubernetes', (line) => `${AT} stderr F ${line}`],
  ['kubectl logs --timestamps', (line) => `${AT} ${line}`],
])('all resolvers are read in the log of %s', (_, wrap) => {
  const plain = [...DNSMASQ, ...UNBOUND, ...BIND, ...COREDNS, ...RECURSOR];
  expect(said(plain.map((line) => wrap(line.replace(/^\S+ stdout F /, ''))))).toEqual(said(plain));
});

test('an answer of dnsmasq is that of all who wait for the name, whatever stands between', () => {
  const lines = dnsmasq(
    'query[A] nope.example.org from 10.0.0.20',
    'query[CNAME] alias.example.org from 10.0.0.21',
    'query[A] www.example.org from 10.0.0.22',
    'query[AAAA] NOPE.example.org from 10.0.0.23',
    'reply www.example.org is 192.0.2.1',
    'reply alias.example.org is <CNAME>',
    'reply nope.example.org is NXDOMAIN',
  );
  const lost = said(lines).map((words) => words.endsWith('lost'));
  expect([lost[0], lost[2], lost[3]]).toEqual([true, false, true]);
});

test('those who wait for answers are bounded: the oldest stays without one', () => {
  const asked = (k: number): string => `query[A] n${k}.example.org from 10.0.0.20`;
  const lost = (k: number): string => `reply n${k}.example.org is NXDOMAIN`;
  const told = read(
    dnsmasq(...Array.from({ length: 8_193 }, (_, k) => asked(k)), lost(0), lost(1)),
  );
  expect(told.slice(0, 2).map((one) => wordsOf(one).endsWith('lost'))).toEqual([false, true]);
});

test('what would accuse nobody, or somebody else, is left out', () => {
  const asked = 'query[A] www.example.org from';
  expect(said(dnsmasq(`${asked} 127.0.0.1`, `${asked} ::1`))).toEqual(
    Array(2).fill(expect.stringContaining('loopback')),
  );
  expect(said(dnsmasq('query[A] a from 10.0.0.1 b.example.org from 10.0.0.20'))).toEqual([
    '10.0.0.20:0 > :::53 18+example.org',
  ]);
  const quoting = [DNSMASQ[1]!, UNBOUND[1]!, BIND[0]!, COREDNS[1]!, RECURSOR[1]!].flatMap((line) =>
    [line, line.replace(/^.*?(?=dnsmasq|unbound|client|msg=|\[INFO)/, '')].flatMap((inner) => [
      `Dec 27 00:33:30 gw sshd[7]: ${inner}`,
      `Dec 27 00:33:30 sshd: ${inner}`,
      `<38>1 ${AT} gw sshd - - - ${inner}`,
      `<38>1 ${AT} gw - - - - ${inner}`,
      `<38>1 ${AT} gw unbound - - [a b="] ${inner}`,
      inDocker(`sshd: x\n${inner}`),
      ...dnsmasq(`reply t.example.org is ${inner}`),
    ]),
  );
  expect(said(quoting)).toEqual([]);
  // Another resolver asks for a zone of this server.
  expect(said([BIND[0]!.replace('+E', '-E')])).toEqual([]);
});

describe('times', () => {
  const inZone = (zone: string): void => {
    const before = process.env.TZ;
    process.env.TZ = zone;
    onTestFinished(() => {
      if (before === undefined) delete process.env.TZ;
      else process.env.TZ = before;
    });
  };
  const D = 'dnsmasq[463]: query[A] nope.example.org from 10.0.0.53';
  const U = '10.0.0.20 nope.example.org. A IN NXDOMAIN 0.000566 0 89';
  const B = BIND[0]!.slice(BIND[0]!.indexOf('client'));
  const C = COREDNS[1]!.slice(COREDNS[1]!.indexOf('[INFO]'));
  const secondsOf = (lines: readonly string[], nowS?: number) =>
    read(lines, nowS).map((told) => (isFlow(told) ? told.lastUs / 1e6 : wordsOf(told)));
  const HOUR_S = 3_600;

  test.each([
    [`Dec 27 00:33:37 vm ${D}`, 0.5 - HOUR_S],
    [`Dec 27 00:33:37.403764 vm ${D}`, 0.403764 - HOUR_S],
    [`2026-12-27T00:33:37+0000 vm ${D}`, 0.5],
    [`2026-12-27T00:33:37.403764+0000 vm ${D}`, 0.403764],
    [`2026-12-26T19:33:37.403764-05:00 vm ${D}`, 0.403764],
    [`1798331617.403764 vm ${D}`, 0.403764],
    [`Sun 2026-12-27 00:33:37 UTC vm ${D}`, 0.5],
    [`Sun 2026-12-27 01:33:37 CET vm ${D}`, 0.5],
    [`Sun 2026-12-27 03:33:37 +03 vm ${D}`, 0.5],
    [`Sun 2026-12-27 06:18:37 +0545 vm ${D}`, 0.5],
    [`Sun Dec 27 01:33:37 2026 daemon.info ${D}`, 0.5],
    [`Mon Dec  7 01:33:37 2026 daemon.info ${D}`, 0.5 - 20 * 24 * HOUR_S],
    [`[1798331617] unbound[247:0] info: ${U}`, 0.5],
    [`Dec 27 01:33:37 unbound[319:0] reply: ${U}`, 0.5],
    [`Dec 27 01:33:37 vm daemon.info unbound: [391:0] info: ${U}`, 0.5],
    [`Dec 27 01:33:37 vm unbound[391]: [391:0] info: ${U}`, 0.5],
    [`Dec 27 01:33:37 vm daemon.info named[19]: ${B}`, 0.5],
    [`27-Dec-2026 01:33:37.416 ${B}`, 0.416],
    [`2026-12-27T01:33:37.416 queries: info: ${B}`, 0.416],
    [`2026-12-27T00:33:37.416Z ${B}`, 0.416],
    [`2026-12-27T01:33:37.403764123+01:00 stdout F ${C}`, 0.403764],
    [`2026-12-27T00:33:37.403764123Z ${C}`, 0.403764],
    [`2026-12-27T00:33:37+0000 vm coredns[7]: ${C}`, 0.5],
    [`<30>Dec 27 01:33:37 unbound: [391:0] info: ${U}`, 0.5],
    [`<30>1 ${AT} vm unbound - - -  [391:0] info: ${U}`, 0.403764],
    [`<30>1 ${AT} vm named 7 - [a b="\\"\\] " c=""][d] \uFEFF${B}`, 0.403764],
    [inRfc5424(UNBOUND[1]!), 0.403764],
    [inDocker(`Dec 27 00:33:37 ${D}`), 0.403764],
    [
      `${AT} vm pdns-recursor[7]: ${RECURSOR[1]!.replace(/ts="[^"]+"/, 'ts="1798331617.416"')}`,
      0.416,
    ],
  ])('without a zone they are those of this machine: %s', (line, afterS) => {
    inZone('Europe/Berlin');
    expect(secondsOf([line])).toEqual([expect.closeTo(WRITTEN_S + afterS, 5)]);
  });

  test('without a year they are the latest that have been', () => {
    inZone('UTC');
    const lines = ['Dec 31 23:59:59', 'Jan  1 00:00:00', 'Feb 29 12:00:00'].map(
      (at) => `${at} ${D}`,
    );
    const newYearS = Date.UTC(2027, 0, 1) / 1e3;
    const leapS = Date.UTC(2024, 1, 29, 12) / 1e3;
    for (const nowS of [newYearS - HOUR_S, newYearS + HOUR_S]) {
      expect(secondsOf(lines, nowS)).toEqual([newYearS - 0.5, newYearS + 0.5, leapS + 0.5]);
    }
  });

  test('they go on through the hour that clocks show twice', () => {
    inZone('Europe/Berlin');
    const clocks = ['01:59:59', '02:00:00', '02:59:59', '02:00:00', '02:59:59', '03:00:00'];
    const lines = clocks.flatMap((at) => [
      at,
      ...(at === '02:00:00' ? ['02:25:00', '02:45:00'] : []),
    ]);
    const seconds = secondsOf(lines.map((at) => `Oct 25 ${at} ${D}`)) as number[];
    expect(seconds).toEqual(seconds.toSorted((one, other) => one - other));
    expect(seconds.at(-1)! - seconds[0]!).toBe(2 * HOUR_S + 1);
  });

  test('a question without one that can be read is left out, with the remedy', () => {
    expect(secondsOf([B, C, `Dez 27 00:33:37 ${D}`, `Feb 30 00:33:37 ${D}`])).toEqual([
      expect.stringContaining('print-time'),
      expect.stringContaining('kubectl logs --timestamps'),
      'its time is "Dez 27 00:33:37", which cannot be read',
      'its time is "Feb 30 00:33:37", which cannot be read',
    ]);
  });
});

test('whatever is put into a line, it is a question, a short fault of one line, or passed over', () => {
  const piece = fc.oneof(
    fc.string({ unit: anyCharacter, maxLength: 80 }),
    fc.constantFrom('..', '\\', '\\999', ' is ', ' from ', '9'.repeat(30), 'a '.repeat(1_900)),
  );
  const wrapped = UNBOUND.flatMap((line) => [inDocker(line), inRfc5424(line)]);
  const lines = fc.constantFrom(
    ...DNSMASQ,
    ...UNBOUND,
    ...BIND,
    ...COREDNS,
    ...RECURSOR,
    ...wrapped,
  );
  const format = resolverFormat(() => WRITTEN_S * 1e3);
  fc.assert(
    fc.property(lines, fc.nat(), fc.nat(4), piece, (line, place, cut, text) => {
      const at = place % line.length;
      const told = format.line(line.slice(0, at) + text + line.slice(at + cut));
      if (told === 'other') return;
      expect(wordsOf(told)).toMatch(/^[^\n\r]{1,500}$/);
      if (isFlow(told)) expect(Number.isSafeInteger(told.lastUs)).toBe(true);
    }),
    { seed: 13, numRuns: 1_500 },
  );
});

test.each([
  'named[7]: 27-Dec-2026 00:33:25.591 client @0x7f003c01c098 10.0.0.9#56660 (a.example.org): query: a.example.org IN A +E(0)K (10.0.0.53)',
  'dnsmasq[7]: dnsmasq[11905]: query[A] a.example.org from 10.0.0.9',
  'dnsmasq[7]: Dec 27 00:33:25 dnsmasq[11905]: query[A] a.example.org from 10.0.0.9',
  'unbound[7]: Dec 27 00:33:25 unbound[11881:0] info: 10.0.0.9 a.example.org. A IN NXDOMAIN 0.000000 1 100',
])('the journal of standard error has two prefixes: %s', (line) => {
  expect(said([`2026-12-27T00:33:25+0000 host ${line}`])).toEqual([
    expect.stringMatching(/^10\.0\.0\.9.*example\.org/),
  ]);
});

test.each([
  ['vm dnsmasq[7] ', 1],
  ['127.0.0.1 dnsmasq[7]:  ', 1],
  ['vm/127.0.0.1 dnsmasq[7]: ', 1],
  ['vm sudo dnsmasq[7] ', 0],
])('behind "%s" of a syslog server, %i queries are read', (prefix, count) => {
  expect(said([`Dec 27 00:33:25 ${prefix}query[A] a.example.org from 10.0.0.9`])).toHaveLength(
    count,
  );
});
