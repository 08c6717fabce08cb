/**
 * What a node says of a campaign of attacks when nothing befalls it: the measure for tests that disturb one. The run is made
 * once for all of them.
 */

import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { madeOnce } from '../test-run/once.ts';
import { mixedCampaign } from '../traffic/campaign.ts';
import { publishedContents } from './fates.ts';
import { LOCAL_TOPOLOGY } from './local-node.ts';
import { AT_FULL_SPEED, nodeStarter } from './whole-node.ts';
import { withoutSql } from './without-sql.ts';

/** Hosts that scan, one after the other, among other attacks; each is an incident at least. */
const SCANNERS = 20;
const EVERY_MS = 40;
const CUT_BYTES = 7;
const CAPTURE = 'campaign.pcap';
const [STDOUT, STDERR] = ['stdout', 'stderr'];
/** An anomaly that grows out of another one names it by an id that the detector's key is part of. */
const IDENTITY = ['keys', 'genesis.json', 'genesis.json.sha256'];

export type CalmRun = {
  /** The file. */
  readonly capture: string;
  /** Of the stopped node. */
  readonly dataDir: string;
  /** What it wrote, asked for JSON. */
  readonly stdout: string;
  readonly stderr: string;
  /** What the detector says of it: content hashes, sorted. */
  readonly expected: readonly string[];
  /** Lays the keys and the genesis of the undisturbed node into another data folder. */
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
  // As of somebody whose disk was full, or who pressed Ctrl-C: its last packet is cut off.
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
