/** Lists all trials (scenarios with real programs), and records them as captures. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { random } from '#actors/telemetry/synthetic/random.ts';
import { programOf } from '#test/kit/machine/programs.ts';
import { type Split, seedOf } from '../scenarios.ts';
import { ATTACK_TOOL_TRIALS } from './attack-tools.ts';
import { ATTACK_TRIALS } from './attacks.ts';
import { BURST_TRIALS } from './bursts.ts';
import { BUSY_TRIALS } from './busy-clients.ts';
import { CHORE_TRIALS } from './chores.ts';
import { FORGED_TRIALS } from './forged.ts';
import { TOOL_TRIALS } from './load-tools.ts';
import { LOGIN_TRIALS } from './logins.ts';
import { PARTNER_TRIALS } from './partners.ts';
import { PATIENT_TRIALS } from './patient-clients.ts';
import { RECORDER_PROGRAMS, record } from './recorder.ts';
import { SHARED_TRIALS } from './shared-addresses.ts';
import { newSite } from './site.ts';
import { TLS_LOGIN_TRIALS } from './tls-logins.ts';
import type { Trial } from './trial.ts';
import { TUNNEL_TRIALS } from './tunnels.ts';
import { UPKEEP_TRIALS } from './upkeep.ts';

export const TRIALS: readonly Trial[] = [
  ...LOGIN_TRIALS,
  ...TLS_LOGIN_TRIALS,
  ...ATTACK_TRIALS,
  ...FORGED_TRIALS,
  ...TOOL_TRIALS,
  ...ATTACK_TOOL_TRIALS,
  ...TUNNEL_TRIALS,
  ...SHARED_TRIALS,
  ...CHORE_TRIALS,
  ...BURST_TRIALS,
  ...BUSY_TRIALS,
  ...UPKEEP_TRIALS,
  ...PATIENT_TRIALS,
  ...PARTNER_TRIALS,
];

/** The programs that a trial needs and this machine lacks. */
export const missingFor = ({ programs }: Trial): readonly string[] =>
  [...new Set([...RECORDER_PROGRAMS, ...programs])].filter((program) =>
    path.isAbsolute(program) ? !existsSync(program) : programOf(program) === undefined,
  );

/** 1 is a, 27 is aa. Files that follow each other in time and differ in a number alone would be read as one rotated capture. */
const lettersOf = (number: number): string =>
  number === 0
    ? ''
    : lettersOf(Math.floor((number - 1) / 26)) + (10 + ((number - 1) % 26)).toString(36);

/**
 * Runs a trial in its own network and returns the path of the capture, which is written only on
 * success. Even variants are recorded with merged segments. Needs root.
 */
export const actOut = async (
  trial: Trial,
  split: Split,
  variant: number,
  folder: string,
): Promise<string> => {
  const name = `${trial.class}__programs-${trial.name}__${split}-${lettersOf(variant)}.pcap`;
  mkdirSync(folder, { recursive: true });
  const rng = random(seedOf(split, trial.name, variant));
  const site = newSite(rng, variant % 2 === 0 ? 'merged' : 'wire');
  const [file, recording] = [path.join(folder, name), path.join(site.folder, 'recording.pcap')];
  try {
    await record(site, recording, await trial.prepare(site));
    writeFileSync(file, readFileSync(recording));
    return file;
  } finally {
    site.remove();
  }
};
