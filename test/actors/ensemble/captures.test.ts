import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Threat } from '#proto/threats.ts';
import { dataDir, hasData } from '#test/kit/traffic/data.ts';
import { packetsOf, runCapture, withScan } from '../../../bench/detection/captures.ts';

/**
 * Its data set labels this capture benign, as an example of odd HTTP. But in it a host posts to random-looking paths of a server
 * without a name.
 */
const INFECTED = 'benign__zeek__no_crlf';

/** Captures of attacks, and what must be published of them by rules and math alone. */
const ATTACKS: readonly (readonly [string, readonly Threat[]])[] = [
  ['port_scan__curated__nmap_80_all', ['port_scan']],
  ['port_scan__curated__tcp_0_1000_20190821', ['port_scan']],
  ['port_scan__pcaphunt__ps-tcp_syn', ['port_scan']],
  ['port_scan__pcaphunt__ps-udp', ['port_scan']],
  ['port_scan__ndpi__synscan', ['port_scan']],
  ['brute_force__zeek__bruteforce', ['brute_force']],
  ['brute_force__zeek__sshguess', ['brute_force']],
  ['brute_force__pcaps__ftp-crack', ['brute_force']],
  ['ddos_syn_flood__packet__pkt.TCP.synflood.spoofed', ['ddos']],
  ['ddos_syn_flood__adddossdn__syn_flood', ['dos', 'ddos']],
  ['ddos_udp_flood__adddossdn__udp_flood', ['dos', 'ddos']],
  ['ddos_icmp_flood__adddossdn__icmp_flood', ['dos', 'ddos']],
  ['ddos_dns_amp__packet__amp.dns.RRSIG.fragmented', ['ddos']],
  ['ddos_udp_amp__packet__amp.UDP.isakmp', ['ddos']],
  ['ddos_tcp_flood__packet__pkt.TCP.DOMINATE.syn.ecn.cwr', ['ddos']],
  ['dos_slow__adddossdn__h6_slow_read', ['dos', 'ddos']],
  ['dhcp_flood__zeek__dhcp_flood', ['ddos', 'dos']],
  ['malware_c2__ndpi__emotet', ['malware_c2']],
  ['malware_c2__ndpi__trickbot', ['malware_c2']],
  ['malware_c2__packets__cryptowall4_c2', ['malware_c2']],
  ['malware_c2__packets__ek_to_cryptowall4', ['malware_c2']],
  ['malware_c2__pcaps__capture-Mon-02-13-17-17-15-34_Empire', ['malware_c2']],
  ['malware_c2__pcaps__new-jscript-poshc2', ['malware_c2']],
  ['malware_c2__stratospherelinuxips__test-cc-capture-1', ['malware_c2']],
  ['malware_c2__stratospherelinuxips__test7-malicious', ['malware_c2']],
  ['malware_lateral__pcaps__multiple_psexecs', ['malware_c2']],
  ['web_attack__ndpi__WebattackRCE', ['malware_c2']],
  ['web_attack__ndpi__log4j-webapp-exploit', ['malware_c2']],
  [INFECTED, ['malware_c2']],
];

/** The source of the scan that `withScan` adds. */
const SCANNER = '198.51.100.66';

const folder = path.join(dataDir, 'pcap');
const files = hasData ? readdirSync(folder).filter((name) => name.endsWith('.gz')) : [];
const packets = (name: string) =>
  packetsOf(path.join(folder, files.find((file) => file.startsWith(name)) ?? name));

const runs = new Map<string, ReturnType<typeof runCapture>>();
/** Returns the detections of a capture. They are cached, so each capture is read only once. */
const toldOf = async (name: string) => {
  const run = runs.get(name) ?? runCapture(packets(name), { ml: false });
  runs.set(name, run);
  return (await run).told;
};
const benign = files.filter((name) => name.startsWith('benign') && !name.startsWith(INFECTED));

describe.skipIf(!hasData)('captures, by rules and math alone (needs the data folder)', () => {
  test.each(ATTACKS)('%s raises one incident', async (name, threats) => {
    const told = await toldOf(name);
    const incidents = told.filter(({ payload }) => payload.previous === '');
    expect(incidents).toHaveLength(1);
    expect(threats).toContain(incidents[0]?.payload.type);
    // An incident is reported again only when it has grown at least fourfold.
    expect(told.length).toBeLessThanOrEqual(1 + Math.log2(packets(name).count) / 2);
  });

  test('what could be forged, or what one engine alone says, leads to no drop', async () => {
    const spoofable = async (name: string): Promise<boolean[]> =>
      (await toldOf(name)).map(({ payload }) => payload.spoofable);
    expect(await spoofable('ddos_syn_flood__packet__pkt.TCP.synflood.spoofed')).not.toContain(
      false,
    );
    expect(await spoofable('ddos_udp_amp__packet__amp.UDP.isakmp')).not.toContain(false);
    expect(await spoofable('port_scan__pcaphunt__ps-tcp_syn')).not.toContain(false);
    // Only the rules detect ten guesses a minute. At twenty a second, the statistical engine agrees.
    expect(await spoofable('brute_force__zeek__bruteforce')).not.toContain(false);
    expect((await spoofable('brute_force__pcaps__ftp-crack')).at(-1)).toBe(false);
  });

  test.each(benign)(
    '%s raises nothing but one incident, of the scan that was put into its middle',
    async (name) => {
      const own = packetsOf(path.join(folder, name));
      const { told } = await runCapture(withScan(own), { ml: false });
      expect(new Set(told.map(({ payload }) => payload.src_ip))).toEqual(new Set([SCANNER]));
      const incidents = told.filter(({ payload }) => payload.previous === '');
      expect(incidents.map(({ payload }) => [payload.type, payload.src_ip])).toEqual([
        ['port_scan', SCANNER],
      ]);
    },
  );

  test('payload and evidence are the same bytes again, however the packets are batched', async () => {
    const name = 'ddos_dns_amp__packet__amp.dns.RRSIG.fragmented';
    const bytesOf = (told: Awaited<ReturnType<typeof toldOf>>) =>
      told.map((one) => [one.payloadBytes, one.evidence]);
    const once = bytesOf(await toldOf(name));
    expect(once.length).toBeGreaterThan(0);
    const again = await runCapture(packets(name), { ml: false, batch: 137 });
    expect(bytesOf(again.told)).toEqual(once);
  });
});
