/**
 * A fault-free run of a node on a campaign of attacks, as the reference for tests that inject faults. It runs once and is shared
 * by all of them.
 */

import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { madeOnce } from '../test-run/once.ts';
import { mixedCampaign } from '../traffic/campaign.ts';
import { publishedContents } from './fates.ts';
import { LOCAL_TOPOLOGY } from './local-node.ts';
import { AT_FULL_SPEED, nodeStarter } from './whole-node.ts';
import { withoutSql } from './without-sql.ts';

/** The number of hosts that scan in turn, mixed with other attacks. Each causes at least one incident. */
const SCANNERS = 20;
const EVERY_MS = 40;
const CUT_BYTES = 7;
const CAPTURE = 'campaign.pcap';
const [STDOUT, STDERR] = ['stdout', 'stderr'];
/** Comparable runs need the same keys, because a follow-up anomaly cites its predecessor by an id that depends on the detector's key. */
const IDENTITY = ['keys', 'genesis.json', 'genesis.json.sha256'];

export type CalmRun = {
  /** The path of the capture file. */
  readonly capture: string;
  /** The data folder of the stopped node. */
  readonly dataDir: string;
  /** The node's output with `-o json`. */
  readonly stdout: string;
  readonly stderr: string;
  /** The sorted content hashes of the published anomalies. */
  readonly expected: readonly string[];
  /** Copies the keys and the genesis of the reference node into another data folder. */
  readonly giveIdentity: (dataDir: string) => void;
};

const giveIdentity = (from: string, to: string): void => {
  for (const name of IDENTITY) {
    cpSync(path.join(from, name), path.join(to, name), { recursive: true });
  }
};

const dataDirIn = (folder: string): string => path.join(folder, 'data');

const make = async (folder: string): Promise<void> => {
  const capture = path.join(folder, CAPTURE);
  // Truncate the last packet, as a full disk or Ctrl-C would.
  writeFileSync(capture, mixedCampaign(SCANNERS, EVERY_MS).subarray(0, -CUT_BYTES));
  const dataDir = dataDirIn(folder);
  const topology = withoutSql(LOCAL_TOPOLOGY, folder);
  const start = await nodeStarter({ dataDir, source: [`--source=pcap:${capture}`], topology });
  const run = start(AT_FULL_SPEED, ['-o', 'json']);
  const { code, stdout, stderr } = await run.done;
  if (code !== 0) throw new Error(`the undisturbed node ended with ${code}: ${run.output()}`);
  writeFileSync(path.join(folder, STDOUT), stdout);
  writeFileSync(path.join(folder, STDERR), stderr);
};

export const calmRun = async (): Promise<CalmRun> => {
  const folder = await madeOnce('calm-run', make);
  const dataDir = dataDirIn(folder);
  const expected = publishedContents(dataDir);
  if (expected.length < SCANNERS) throw new Error(`${expected.length} anomalies of ${SCANNERS}`);
  return {
    capture: path.join(folder, CAPTURE),
    dataDir,
    stdout: readFileSync(path.join(folder, STDOUT), 'utf8'),
    stderr: readFileSync(path.join(folder, STDERR), 'utf8'),
    expected,
    giveIdentity: (to) => giveIdentity(dataDir, to),
  };
};
