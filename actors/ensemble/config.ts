import { z } from 'zod';
import { parseCidr } from '#proto/ip.ts';
import type { Threat } from '#proto/threats.ts';

const fraction = z.number().min(0).max(1);
/** One value for each threat, each with its default. */
const byThreat = (schema: z.ZodNumber, values: { readonly [T in Threat]: number }) => {
  const of = (threat: Threat) => schema.default(values[threat]);
  return z.strictObject({
    ddos: of('ddos'),
    dos: of('dos'),
    port_scan: of('port_scan'),
    brute_force: of('brute_force'),
    malware_c2: of('malware_c2'),
    data_exfil: of('data_exfil'),
    anomaly: of('anomaly'),
  });
};

const calibration = z.strictObject({
  slope: z
    .number()
    .min(0.01)
    .max(100)
    .default(1)
    .describe('Platt scaling: the factor by which the logit of the score is multiplied'),
  offset: z
    .number()
    .min(-20)
    .max(20)
    .default(0)
    .describe('Platt scaling: the term that is added to the logit of the score'),
});

export const config = z.strictObject({
  name: z
    .string()
    .min(1)
    .max(64)
    .default('detector')
    .describe('Name of this detector in its anomalies'),
  weights: z
    .strictObject({
      ml: fraction.default(0.5),
      rules: fraction.default(0.3),
      math: fraction.default(0.2),
    })
    .prefault({})
    .describe(
      'Weight of each engine in the vote; the weights of those that did not abstain are normalised',
    ),
  calibration: z
    .strictObject({
      ml: calibration.prefault({}),
      rules: calibration.prefault({}),
      math: calibration.prefault({}),
    })
    .prefault({})
    .describe(
      'Platt scaling of each score before the vote; a slope of 1 and an offset of 0 change nothing',
    ),
  thresholds: byThreat(fraction, {
    ddos: 0.7,
    dos: 0.7,
    port_scan: 0.7,
    brute_force: 0.7,
    malware_c2: 0.85,
    data_exfil: 0.7,
    anomaly: 0.75,
  })
    .prefault({})
    .describe('An anomaly is published when the joint score of the engines is above this'),
  loneThreshold: fraction
    .default(0.9)
    .describe('The score that an engine needs when all others have abstained'),
  supportMin: fraction
    .default(0.3)
    .describe('An engine abstains if its confidence in its own score is below this'),
  flowsMin: byThreat(z.int().min(1).max(10_000), {
    ddos: 5,
    dos: 5,
    port_scan: 5,
    brute_force: 3,
    malware_c2: 1,
    data_exfil: 1,
    anomaly: 2,
  })
    .prefault({})
    .describe(
      'Flows of one source and target that must exceed the threshold before they are reported',
    ),
  anomalyWindowsMin: z
    .int()
    .min(1)
    .max(10_000)
    .default(5)
    .describe('Windows of a host that must deviate before it is reported as an unnamed anomaly'),
  severity: byThreat(z.int().min(1).max(10), {
    ddos: 6,
    dos: 5,
    port_scan: 4,
    brute_force: 5,
    malware_c2: 7,
    data_exfil: 7,
    anomaly: 2,
  })
    .prefault({})
    .describe('Severity of the threat if no rule gives one'),
  coolDownS: z
    .int()
    .min(1)
    .max(86_400)
    .default(300)
    .describe('An incident ends after this much capture time without activity'),
  slowCoolDownS: z
    .int()
    .min(1)
    .max(2_592_000)
    .default(86_400)
    .describe('The same for C2 and exfiltration, which pause for hours'),
  growthFactor: z
    .number()
    .min(2)
    .max(1_000)
    .default(4)
    .describe('An incident is published again when it has grown by this factor'),
  floodRepeatS: z
    .int()
    .min(10)
    .max(86_400)
    .default(55)
    .describe(
      'In its first two hours, a rate-limited flood is published again at this interval, so that an expired limit is soon replaced',
    ),
  repeatS: z
    .int()
    .min(10)
    .max(86_400)
    .default(620)
    .describe(
      'An ongoing incident is published again after this much capture time, by when its first policy has expired',
    ),
  incidentsMax: z
    .int()
    .min(16)
    .max(1_048_576)
    .default(4_096)
    .describe('Incidents to remember; beyond that, some are evicted and reported anew'),
  deadlineMs: z
    .int()
    .min(10)
    .max(600_000)
    .default(5_000)
    .describe(
      'An engine that has not scored a batch within this time abstains; recordings wait for it',
    ),
  thresholdsWaitMs: z
    .int()
    .min(0)
    .max(300_000)
    .default(0)
    .describe(
      'How long a recording waits after a start for the thresholds that `feedback` on this node has learned; live traffic never waits',
    ),
  pendingMax: z
    .int()
    .min(1)
    .max(4_096)
    .default(128)
    .describe(
      'Batches that can wait for the engines; above that, the oldest is decided without the missing scores, except in recordings',
    ),
  protected: z
    .array(z.string().refine((text) => parseCidr(text) !== undefined, 'not address/prefix'))
    .max(1_024)
    .default([])
    .describe(
      'Networks, in CIDR notation, that are never proposed for blocking, such as your own addresses, resolvers and gateways',
    ),
  capture: z
    .strictObject({
      source: z
        .string()
        .min(1)
        .max(64)
        .default('telemetry')
        .describe('Kind of source that anomalies cite, unless telemetry names it'),
      path: z
        .string()
        .max(256)
        .default('')
        .describe('Base name of the file or folder that anomalies cite, unless telemetry names it'),
    })
    .prefault({})
    .describe('The origin that anomalies cite'),
});

export type EnsembleConfig = z.output<typeof config>;
