/** What the names of files and the labels of tables mean to an evaluation. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { THREATS } from '#proto/threats.ts';
import { classOf, expectedOf, isKnown } from '../../bench/detection/evaluation/classes.ts';

test.each([
  [[], 'benign,BENIGN,benign_p2p,BenignTraffic,Normal,normal_scanner,web_normal,benign_scan'],
  [['port_scan'], 'port_scan,PortScan,portscan,Infiltration - Portscan,slow_scan,scan2,syn_scan'],
  [
    ['brute_force'],
    'brute_force,FTP-Patator,SSH-Bruteforce,FTP-BruteForce,Web Attack \u0096 Brute Force,Brute Force -XSS,ssh_login',
  ],
  [
    ['ddos', 'dos'],
    'ddos,DDoS,dos_slow,ddos_dns_amp,dns_amp,dhcp_flood,arp_storm,dhcp_storm,synflood,http_slow,ddos_with_background,' +
      'DrDoS_DNS,DrDoS_MSSQL,MSSQL,UDP-lag,Syn,WebDDoS,DoS GoldenEye,DoS slowloris,DoS attacks-SlowHTTPTest,DDOS attack-HOIC',
  ],
  [
    ['malware_c2'],
    'c2,C&C,lateral,web,malware_sample,c2_slow,malware_asyncrat,c2_campaign,c2_reconnect,storm_botnet,dga,ransomware,' +
      'web_attack,Bot,Heartbleed,Infiltration,Infilteration,Web Attack - XSS,SQL Injection,malware_password_stealer',
  ],
  [['data_exfil'], 'exfil,data_exfil,DataExfiltration,dns_tunnel_exfil'],
  [['malware_c2', 'data_exfil'], 'dns_tunnel,DNSTunneling,icmp-tunnel'],
  [['anomaly'], 'anomaly'],
  [undefined, 'bot_crawl,mixed,DoS Hulk - Attempted'],
])('the right answer is %j to %s', (expected, names) => {
  for (const name of names.split(',')) {
    expect([name, expectedOf(name), isKnown(name)]).toEqual([name, expected, true]);
  }
});

test('a word within another word says nothing', () => {
  const names = 'abnormal sample campus rsync kudos robot webex ec2 mysql gre_tunnel not_malware';
  expect([...names.split(' '), 'constructor', ''].filter(isKnown)).toEqual([]);
});

test('a file is of the class that its name begins with, or else of that of its folder', () => {
  expect(classOf('ddos_syn_flood__site__7.pcap.gz')).toBe('ddos_syn_flood');
  expect(classOf('monday.csv.gz')).toBe('monday');
  expect(classOf('port_scan/benign__x.pcap')).toBe('benign');
  expect(classOf('benign/port_scan/v1.2/1.pcap')).toBe('port_scan');
  expect(classOf('week__1/ddos.pcap')).toBe('ddos');
});

test.each([
  ['benign/web/1.pcap', '', 'benign'],
  ['port_scan/syn/1.pcap', '', 'port_scan'],
  ['mixed/web/1.pcap', '', 'web'],
  ['CIC-DDoS2019/benign.pcap', '', 'benign'],
  ['benign/scanner.pcap', '', 'benign'],
  ['1.pcap', 'benign', 'benign'],
  ['login.pcap', 'benign', 'benign'],
  ['ddos.pcap', 'scans', 'ddos'],
  ['1.pcap', 'web-server', '1'],
])('%s in the evaluated folder "%s" is of the class %s', (file, root, name) => {
  expect(classOf(file, root)).toBe(name);
});

const PIECES = [...'aZ2_./ &\n扫\ud800', '__', 'DoS', 'scan', 'normal', 'c&c', 'tunnel'];

test('any text is a class that expects threats or nothing, and leaves the class before __ alone', () => {
  const property = fc.property(
    fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 40 }),
    (text) => {
      expect(THREATS).toEqual(expect.arrayContaining([...(expectedOf(classOf(text)) ?? [])]));
      expect(classOf(`c2__${text.replaceAll('/', '')}`)).toBe('c2');
    },
  );
  fc.assert(property, { seed: 13, numRuns: 100 });
});
