/** Maps a class name to the threats that count as correct detections of it. */
import type { Threat } from '#proto/threats.ts';

/** `undefined`: nobody knows whether an alarm would be right. An empty list: every alarm is false. */
export type Expected = readonly Threat[] | undefined;

type Meaning = { readonly word: RegExp; readonly expected: Expected };

const DENIAL = ['ddos', 'dos'] as const;
const MALWARE = ['malware_c2'] as const;

const means = (words: string, expected: Expected): Meaning => ({
  word: new RegExp(`^(?:${words.replaceAll(' ', '|')})s?$`),
  expected,
});

const ORDINARY = means('normal(?:traffic)? background ordinary', []);

/** These words also name ordinary traffic, or a variety of another attack. */
const HINTS: readonly Meaning[] = [
  means('probe probing', ['port_scan']),
  means('password login credential', ['brute_force']),
  means('slow syn (?:arp|dhcp|broadcast)?storm', DENIAL),
  means('web sql', MALWARE),
];

/**
 * The first entry that matches a whole word of the name wins. Words that name an attack come before
 * those that only hint at one: `c2_slow` is malware, `http_slow` is not.
 */
const MEANINGS: readonly Meaning[] = [
  means('attempted crawl(?:er|ing)? unlabell?ed unknown mixed', undefined),
  means('benign.* legit(?:imate)?', []),
  means('.*exfil.*', ['data_exfil']),
  means('.*scan(?:ner|ning)? recon(?:naissance)? .*sweep nmap', ['port_scan']),
  means('.*brute(?:forc.*)? .*guess(?:ing)? .*patator', ['brute_force']),
  means('(?:web|http|tcp|udp|syn|dns)?(?:d|dr|rd)?dos(?:attack)? .*flood(?:ing)?', DENIAL),
  means('(?:dns|ntp|udp|ssdp)?amp .*amplification reflect(?:ion|or|ed|ive)? starvation', DENIAL),
  means('slow(?:loris|http.*|read|post|body|header) hulk goldeneye loic hoic', DENIAL),
  means('(?:dns|icmp|ping)tunnel(?:l?ing)?', ['malware_c2', 'data_exfil']),
  means('c2 cnc commandandcontrol .*malware ransom(?:ware)? spyware trojan rat worm', MALWARE),
  means('bot(?:net)? (?:trick|qak|q)bot backdoor beacon(?:ing)? dga lateral(?:movement)?', MALWARE),
  // CSE-CIC-IDS2018 writes Infilteration.
  means('infilte?ration heartbleed', MALWARE),
  means('webattack webshell xss sqli .*inject(?:ion)? exploit(?:ation|kit)?', MALWARE),
  means('anomaly anomalies anomalous', ['anomaly']),
  ORDINARY,
  ...HINTS,
];

/** CIC-DDoS2019 calls these floods by their protocols alone. */
const FLOOD_LABELS = /^(?:LDAP|MSSQL|NetBIOS|Portmap|TFTP|UDP|UDP-lag|UDPLag)$/;

const NAME_MAX = 200;
/** A word can span this many parts: splitting `DrDoS` at its capitals gives three. */
const PARTS_MAX = 3;

/**
 * Splits at capitals and digits only, and also joins adjacent parts: `PortScan2` gives port,
 * portscan, portscan2, scan, scan2 and 2.
 */
const wordsIn = (token: string): string[] => {
  const parts = token.match(/\p{Lu}+(?!\p{Ll})|\p{Lu}?\p{Ll}+|\p{N}+/gu) ?? [];
  const runs = parts.flatMap((_, from) =>
    Array.from({ length: PARTS_MAX }, (_, more) => parts.slice(from, from + more + 1).join('')),
  );
  return [token, ...runs].map((word) => word.toLowerCase());
};

const meaningOf = (name: string): { readonly expected: Expected } | undefined => {
  if (FLOOD_LABELS.test(name)) return { expected: DENIAL };
  const tokens =
    name
      .slice(0, NAME_MAX)
      .replace(/c&c|command.(?:and|&).control/gi, 'c2')
      .replace(/(dns|icmp|ping)[\s_-]+(?=tunnel)/gi, '$1')
      .match(/[\p{L}\p{N}]+/gu) ?? [];
  const first = tokens[0]?.toLowerCase() ?? '';
  if (/^no[nt]?$/.test(first)) return undefined;
  const words = tokens.flatMap(wordsIn);
  const meaning = MEANINGS.find(({ word }) => words.some((one) => word.test(one)));
  // `normal_scanner` is ordinary traffic, and `ddos_with_background` is not.
  return meaning?.expected !== undefined && ORDINARY.word.test(first) ? ORDINARY : meaning;
};

export const expectedOf = (name: string): Expected => meaningOf(name)?.expected;

/** Whether any word of the name is recognised. `mixed` is, although it has no expected result. */
export const isKnown = (name: string): boolean => meaningOf(name) !== undefined;

/** Whether a label means "unlabelled": empty, null-like, or CICFlowMeter's placeholder. */
export const isPlaceholder = (label: string): boolean =>
  /^(?:needmanuallabel|nolabel|na|nan|null|)$/.test(label.toLowerCase().replace(/[\s_/?-]/g, ''));

const ownClassOf = (name: string): string =>
  name.includes('__') ? name.slice(0, name.indexOf('__')) : name.replace(/\..*$/s, '');

const isHint = (name: string): boolean => HINTS.some((hint) => hint === meaningOf(name));

const isDefinite = (name: string): boolean => expectedOf(name) !== undefined && !isHint(name);

/**
 * `port_scan__ndpi__synscan.pcap.gz` has the class `port_scan`. A file without `__` takes the class
 * of the nearest folder named after one, as in `port_scan/1.pcap`, or else its own base name. A hint
 * yields to a folder above it, as in `port_scan/syn/1.pcap`. `root` is the name of the evaluated folder.
 */
export const classOf = (file: string, root = ''): string => {
  const [name = file, ...above] = file.split('/').reverse();
  const [own, folders] = [ownClassOf(name), above.map(ownClassOf)];
  if (name.includes('__')) return own;
  const nearest = folders.find(isKnown) ?? own;
  // A data set is often named after its attacks, and has benign captures too.
  if (/^benign/i.test(own) && expectedOf(nearest)?.length) return own;
  if (isKnown(nearest) && !isHint(nearest)) return nearest;
  return [...folders, ownClassOf(root)].find(isDefinite) ?? nearest;
};
