/** What a node knows of incidents of every kind, as its API tells it. */
import type { Known, KnownAnomaly, KnownPolicy } from '#actors/ensemble/explain/known.ts';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import type { Json } from '#proto/json.ts';
import { THREATS, type Threat } from '#proto/threats.ts';
import { payloadOf } from '#test/kit/chain/messages.ts';

export const AT_MS = Date.UTC(2026, 4, 2, 3, 12, 9);
export const ID = '7d2f4c1a-0000-4000-8000-000000000001';
export const POLICY = '9b1e66d0-0000-4000-8000-000000000002';
export const [SOURCE, TARGET] = ['198.51.100.7', '192.0.2.10'];

type Voice = AnomalyPayload['engines'][number];
export const voice = (
  engine: string,
  score: number,
  weight: number,
  ...reasons: Voice['reasons']
) => ({
  ...{ engine, score, confidence: 0.9, weight, reasons },
});
export const limit = (feature: string, value: number, of: number) => ({
  feature,
  value,
  limit: of,
});

export const settings = {
  thresholds: Object.fromEntries(THREATS.map((threat) => [threat, 0.7])),
  loneThreshold: 0.9,
};

/** By threat: what two engines said, and what the chain made of it. */
export const CASES: {
  readonly [T in Threat]: {
    readonly payload: Partial<AnomalyPayload>;
    readonly action: string;
    readonly says: readonly string[];
  };
} = {
  ddos: {
    payload: {
      ...{ src_ip: '', spoofable: true },
      engines: [voice('rules', 0.99, 1, limit('syn_flood.halfOpen', 4500, 45))],
    },
    action: 'rate_limit',
    says: [
      'rule syn_flood: 4,500 half-open connections (limit 45, 100 times that)',
      'Only rules counted in the vote, so the report rests on that engine alone.',
      'From many addresses (or a protected one) to 192.0.2.10, tcp, port 22.',
    ],
  },
  dos: {
    payload: {
      engines: [
        voice('ml', 0.97, 0.7, limit('ml.ddos-1', 0.97, 0.7), limit('fwd_packets', 900, 4)),
        voice('rules', 0.9, 0.3, limit('http_flood.requests', 700, 200)),
      ],
    },
    action: 'drop',
    says: [
      'model ddos-1 scores 0.97; its threshold for an attack is 0.7',
      'fwd_packets is 900; the typical value for benign flows is 4',
      'rule http_flood: 700 HTTP or TLS requests (limit 200, 3.5 times that)',
      'if any one engine had abstained',
      'the policy would have been rate_limit 192.0.2.10 instead of drop 198.51.100.7',
    ],
  },
  port_scan: {
    payload: {
      engines: [
        voice('rules', 0.85, 0.6, limit('vertical_scan.failedPortsPerPeer', 24, 8)),
        voice('math', 0.8, 0.4, limit('walk.failures', 46, 20)),
      ],
    },
    action: 'drop',
    says: [
      '46 more failed connection attempts than successful ones (limit 20, 2.3 times that)',
      'Without math it would not have been reported at that point: rules alone would reach 0.85, and 0.9 is needed.',
      'Without rules it would not have been reported at that point: math alone would reach 0.8, and 0.9 is needed.',
    ],
  },
  brute_force: {
    payload: {
      spoofable: true,
      engines: [
        voice('rules', 0.95, 0.6, limit('password_guessing.authSessions', 13, 3)),
        voice('math', 0.7, 0.4, limit('walk.refusedLogins', 13, 8)),
      ],
    },
    action: 'rate_limit',
    says: [
      '13 failed logins or short login sessions (limit 3, 4.33 times that)',
      'The source may be innocent (its address may be spoofed or shared). Otherwise the policy would have been drop 198.51.100.7.',
    ],
  },
  malware_c2: {
    payload: {
      spoofable: true,
      engines: [
        voice(
          ...(['math', 0.95, 1, limit('habit.calls', 24, 20)] as const),
          ...[limit('habit.gapSeconds', 60, 0), limit('habit.gapSpread', 0.04, 0.3)],
          ...[limit('habit.administered', 7, 5), limit('habit.suspect.callbacks', 1, 0)],
          ...[limit('habit.madeUpAddresses', 2, 1), limit('habit.oddPort', 1, 0)],
          ...[limit('habit.controlSigns', 2, 2), limit('habit.broughtFile', 1, 0)],
          ...[limit('habit.nameBytes', 12_000, 10_000), limit('habit.domain.evil-example', 150, 0)],
        ),
      ],
    },
    action: 'rate_limit',
    says: [
      '24 regular connections to the same address (beaconing) (limit 20)',
      'the median interval between them is 1 minute',
      'the intervals vary by 4 % (limit 30 %)',
      '7 new hosts contacted on administration ports (SSH, RDP, SMB and others) within an hour (limit 5)',
      'the host was already suspected of beaconing',
      'the host posted data to 2 random-looking URL paths',
      'the server listens on a port that is unusual for HTTP',
      '2 points for remote execution between the two hosts (limit 2)',
      'a file was copied to a share (SMB)',
      '12,000 characters in new DNS names under one domain within an hour, as in a DNS tunnel (limit 10,000)',
      '150 DNS queries for names under evil-example...',
    ],
  },
  data_exfil: {
    payload: {
      engines: [
        voice('rules', 0.95, 0.6, limit('own_rule.bytes', 9e6, 1e6)),
        voice('math', 0.95, 0.4, limit('habit.uploadBytes', 86e6, 20e6)),
      ],
    },
    action: '',
    says: [
      '86 MB uploaded to one external network within two hours (limit 20 MB)',
      'rule own_rule: 9,000,000 bytes (limit 1,000,000, 9 times that)',
      'an operator has to decide',
    ],
  },
  anomaly: {
    payload: { severity: 2, engines: [voice('math', 0.95, 1, limit('ewma.packets', 30, 6))] },
    action: '',
    says: ['packets: 30 standard deviations above the baseline (limit 6, 5 times that)'],
  },
};

export const policyOf = (over: Partial<KnownPolicy> = {}): KnownPolicy => ({
  ...{ id: POLICY, action: 'drop', targets: [SOURCE], active: true, status: 'active', offence: 1 },
  ...{ anomaly: ID, height: 12, committedMs: AT_MS - 60_000, expiresMs: AT_MS + 540_000 },
  rule: JSON.stringify({ policy_id: POLICY }),
  enforcement: { status: 'applied', reason: '', appliedAtMs: AT_MS - 59_000, knownPackets: 0 },
  acks: [],
  ...over,
});

export const unreached = [
  { engine: 'rules', ...limit('vertical_scan_slow.failedPortsPerPeer', 5, 6) },
];
export const evidence: Json = { settings, unreached };

export const anomalyOf = (threat: Threat, chain: object = {}, over: Partial<KnownAnomaly> = {}) => {
  const { payload: own, action } = CASES[threat];
  const payload = payloadOf({
    ...{ type: threat, dst_ip: TARGET, thresholds: { confidence: 0.7 } },
    ...own,
  });
  const { id, targets, offence, committedMs, expiresMs } = policyOf();
  return {
    ...{ id: ID, type: threat, source: 'detector', srcIp: payload.src_ip, dstIp: TARGET },
    ...{ severity: payload.severity, confidence: 0.9, detectedAtMs: AT_MS - 61_000 },
    state: 'COMMITTED',
    transitions: [{ state: 'COMMITTED', atMs: AT_MS - 60_000, cause: 'validators 3/4' }],
    chain: {
      ...{ height: 12, committedMs: AT_MS - 60_000, payload, evidence, missing: [] },
      policy: action === '' ? null : { id, action, targets, offence, committedMs, expiresMs },
      suppressed: action === '' ? 'no-template' : '',
      ...chain,
    },
    ...over,
  } as KnownAnomaly;
};

export const knownOf = (over: Partial<Known>): Known => ({
  ...{ id: ID, kind: 'anomaly', atMs: AT_MS, anomaly: undefined, policy: undefined, missing: [] },
  enforcement: { backend: 'nftables', packets: { drop: 1200, rate_limit: 34 }, brake: null },
  ...over,
});
