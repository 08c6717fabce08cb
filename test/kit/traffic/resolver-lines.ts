/**
 * Lines that dnsmasq 2.90, Unbound 1.17, BIND 9.18, CoreDNS 1.8 and PowerDNS Recursor 4.8 have written for test queries, and a way
 * to read them. The prefix of CoreDNS's lines follows the log format of Kubernetes (CRI).
 */
import { asksOf } from '#actors/math/habits/asks.ts';
import { rowsOf } from '#actors/telemetry/exporters/rows.ts';
import { isFlow, type Told } from '#actors/telemetry/logs/format.ts';
import { resolverFormat } from '#actors/telemetry/logs/resolvers/format.ts';
import { recordsOf } from '#proto/flow-batch.ts';
import { ends } from './exporter-reader.ts';

/** The clock of these tests: shortly after the lines were written. */
export const WRITTEN_S = 1_798_331_617;

export const read = (lines: readonly string[], nowS = WRITTEN_S): readonly Told[] =>
  lines.map(resolverFormat(() => nowS * 1e3).line).filter((told) => told !== 'other');

export const wordsOf = (told: Told): string => {
  if (!isFlow(told)) return (told as { fault: string }).fault;
  const asks = asksOf(recordsOf(rowsOf([told], 1).columns), 0)!;
  const marks = [told.protocol === 6 && 'tcp', asks.unusual && 'unusual', asks.failed && 'lost'];
  return [ends(told), `${asks.nameBytes}+${asks.domain}`, ...marks.filter(Boolean)].join(' ');
};
export const said = (lines: readonly string[]): readonly string[] => read(lines).map(wordsOf);

export const dnsmasq = (...lines: readonly string[]) =>
  lines.map((one) => `Dec 27 00:33:30 dnsmasq[98]: ${one}`);
export const unbound = (...lines: readonly string[]) =>
  lines.map((one) => `[1798331612] unbound[247:0] info: ${one}`);
const bind = (...lines: readonly string[]) =>
  lines.map((one) => `27-Dec-2026 00:33:27.416 client @0x7f520b0cf098 ${one}`);

export const DNSMASQ = dnsmasq(
  'started, version 2.90 cachesize 150',
  'query[A] www.example.org from 10.0.0.20',
  'forwarded www.example.org to 10.0.0.54',
  'reply www.example.org is 192.0.2.1',
  'query[type=999] x.example.org from 10.0.0.20',
  'cached x.example.org is NXDOMAIN',
  'query[A] dangling.example.org from 10.0.0.20',
  'forwarded dangling.example.org to 10.0.0.54',
  'reply dangling.example.org is <CNAME>',
  'reply nope.example.org is NXDOMAIN',
  'query[PTR] 7.0.0.10.in-addr.arpa from 10.0.0.20',
  'config error is REFUSED (EDE: not ready)',
  'query[A] <name unprintable> from 10.0.0.20',
  'reply <name unprintable> is NXDOMAIN',
  '220 fd00::20/37250 query[A] six.example.org from fd00::20',
  '220 fd00::20/37250 forwarded six.example.org to 10.0.0.54',
  '220 fd00::20/37250 reply six.example.org is NXDOMAIN',
);

export const UNBOUND = unbound(
  'start of service (unbound 1.17.1).',
  '10.0.0.20 t.example.org. TXT IN',
  '10.0.0.20 t.example.org. TXT IN NOERROR 0.000671 0 60',
  '10.0.0.20 a?b?c?d??x??.example.org. A IN',
  '10.0.0.20 a?b?c?d??x??.example.org. A IN NXDOMAIN 0.000528 0 97',
  'example.org. transparent 10.0.0.20@55127 www.example.org. A IN',
  '10.0.0.20 version.bind. TXT CH',
  '10.0.0.20 . NS IN',
  '10.0.0.20 . NS IN REFUSED 0.000000 1 28',
  'fd00::20 six.example.org. A IN',
  'fd00::20 six.example.org. A IN NXDOMAIN 0.000841 0 88',
);

const ODD = String.raw`a\032b\.c\010d\200\(x\)\\.example.org`;
export const BIND = bind(
  '10.0.0.20#42932 (x.example.org): query: x.example.org IN TYPE999 +E(0)K (10.0.0.53)',
  '10.0.0.20#35861 (www.example.org): view inner: query: www.example.org IN A +E(0)TK (10.0.0.53)',
  `10.0.0.20#53248 (${ODD}): view inner: query: ${ODD} IN A +E(0)K (10.0.0.53)`,
  '10.0.0.20#54088 (elsewhere.com): view inner: query failed (REFUSED) for elsewhere.com/IN/A at query.c:5708',
  '10.0.0.20#55084 (version.bind): query: version.bind CH TXT +E(0)K (10.0.0.53)',
  '10.0.0.20#55439 (WwW.eXample.org): view inner: query: WwW.eXample.org IN MX +E(0)K (10.0.0.53) [ECS 1.2.3.0/24/0]',
  'fd00::20#38920 (six.example.org): view inner: query: six.example.org IN A +E(0)K (fd00::53)',
);

export const COREDNS = [
  'CoreDNS-1.8.4',
  '[INFO] 10.0.0.20:35632 - 34731 "A IN www.example.org. udp 56 false 1232" NOERROR qr,aa,rd,ra 64 0.000736649s',
  '[INFO] 10.0.0.20:45005 - 34106 "TXT IN t.example.org. tcp 54 false 65535" NOERROR qr,rd,ra 31 0.00105722s',
  '[INFO] 10.0.0.20:50959 - 35434 "A IN nope.example.org. udp 57 false 1232" NXDOMAIN qr,rd,ra 34 0.000307707s',
  String.raw`[INFO] 10.0.0.20:52774 - 7471 "A IN a\ b\.c\010d\200\"x\\.example.org. udp 64 false 1232" NOERROR qr,aa,rd,ra 80 0.000291315s`,
  '[INFO] 10.0.0.20:47725 - 8240 "TXT CH version.bind. udp 53 false 1232" NOERROR qr,aa,rd,ra 67 0.000473507s',
  '[INFO] 10.0.0.20:40638 - 36145 "A IN a.dead.example.net. udp 59 false 1232" NOERROR - 0 1.014557661s',
  '[ERROR] plugin/errors: 2 a.dead.example.net. A: read udp 10.0.0.54:43858->10.0.0.54:54: read: connection refused',
  '[INFO] 10.0.0.20:43925 - 57364 "A IN n.example.org. udp 31 false 512" NOERROR qr,aa,ra 60 0.000252673s',
  '[INFO] [fd00::20]:58107 - 50266 "A IN six.example.org. udp 56 false 1232" NOERROR qr,aa,rd,ra 64 0.000599082s',
].map((one) => `2026-12-27T00:33:37.403764123Z stdout F ${one}`);

/** After the first three lines, the fields that are not read have been removed. */
export const RECURSOR = [
  'Jan 02 08:55:08 msg="Question" subsystem="syncres" level="0" prio="Info" tid="2" ts="1798880108.656" ecs="" mtid="1" proto="udp" qname="www.example.org" qtype="A" remote="10.0.0.20:43782"',
  'Jan 02 08:55:08 msg="Answer" subsystem="syncres" level="0" prio="Info" tid="2" ts="1798880108.656" additional="1" answers="1" dotout="0" ecs="" mtid="1" netms="0.131000" outqueries="1" proto="udp" qname="www.example.org" qtype="A" rcode="0" rd="1" remote="10.0.0.20:43782" tcpout="0" throttled="0" timeouts="0" totms="0.348000" validationState="Indeterminate"',
  'Jan 02 08:55:08 msg="Question answered from packet cache" subsystem="in" level="0" prio="Notice" tid="2" ts="1798880108.692" proto="udp" qname="www.example.org" qtype="A" remote="10.0.0.20:58411" source="10.0.0.20:58411" tag="0"',
  'Jan 02 08:55:08 msg="Answer" ts="1798880108.725" proto="udp" qname="nope.example.org" qtype="A" rcode="3" rd="1" remote="10.0.0.20:38637"',
  'Jan 02 08:55:08 msg="Question answered from packet cache" ts="1798880108.773" proto="udp" qname="nope.example.org" qtype="A" remote="10.0.0.20:56879" source="10.0.0.20:56879"',
  'Jan 02 08:55:08 msg="Answer" ts="1798880108.823" proto="tcp" qname="t.example.org" qtype="TXT" rcode="3" rd="1" remote="10.0.0.20:44471"',
  'Jan 02 08:55:08 msg="TCP question answered from packet cache" ts="1798880108.860" proto="tcp" qname="t.example.org" qtype="TXT" remote="10.0.0.20:33905" source="10.0.0.20:33905"',
  'Jan 02 08:55:08 msg="Answer" ts="1798880108.895" proto="udp" qname="x.example.org" qtype="TYPE999" rcode="3" rd="1" remote="10.0.0.20:49358"',
  String.raw`Jan 02 08:55:08 msg="Answer" ts="1798880108.946" proto="udp" qname="a\\032b\\.c\\010d\\200\"x\\\\.example.org" qtype="A" rcode="3" rd="1" remote="10.0.0.20:54724"`,
  String.raw`Jan 02 08:55:08 msg="Answer" ts="1798880108.970" proto="udp" qname="a\"\\032remote=\"10\\.0\\.0\\.1:1\".example.org" qtype="A" rcode="3" rd="1" remote="10.0.0.20:39214"`,
  'Jan 02 08:55:09 msg="Answer" ts="1798880109.046" proto="udp" qname="n.example.org" qtype="A" rcode="0" rd="0" remote="10.0.0.20:47178"',
  'Jan 02 08:55:09 msg="Answer" ts="1798880109.169" proto="udp" qname="six.example.org" qtype="A" rcode="3" rd="1" remote="[fd00::20]:39544"',
  'msg="Answer" ts="1798880195.653" proto="udp" qname="px.example.org" qtype="A" rcode="3" rd="1" remote="10.0.0.77:2313 (proxied by 10.0.0.9:50416)"',
  'msg="Question answered from packet cache" ts="1798880195.653" proto="udp" qname="px.example.org" qtype="A" remote="10.0.0.9:40901" source="10.0.0.77:2313"',
];
