/**
 * Runs a capture through six processes over Kafka and PostgreSQL, and compares the result with that of an
 * undisturbed single-process node. FAULT_SEED=n changes the timing of the faults.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { readPrivateKey } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { encodeAnomaly } from '#proto/wire/anomaly.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { until } from '#test/kit/actors/system.ts';
import { anomalyOf } from '#test/kit/chain/messages.ts';
import { kafkaNeeds, provideKafka } from '#test/kit/kafka/broker.ts';
import { openBus } from '#test/kit/kafka/bus.ts';
import { type CalmRun, calmRun } from '#test/kit/node/calm-run.ts';
import {
  type ClusterRun,
  type Surroundings,
  startCluster,
  type Traces,
  tracesOf,
  withComplaints,
} from '#test/kit/node/cluster.ts';
import { faultPlan, inflict } from '#test/kit/node/cluster-faults.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { payloadsOf } from '#test/kit/node/fates.ts';
import { cybermesh, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { VALIDATORS } from '#test/kit/node/validators.ts';
import { hasPostgres, postgresServer } from '#test/kit/servers/postgres.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const canRun = kafkaNeeds() === '' && hasPostgres;
const SEED = Number(process.env.FAULT_SEED ?? 1);
/** This exceeds the timeouts of the individual waits, whose errors say what was awaited and what the processes printed. */
const RUN_MS = 900_000;
/** Anomalies per second. The rate is limited so that the faults occur while anomalies are still flowing. */
const PACE = 4;
const PACED = `detection.signer.config.perSecondMax=${PACE}`;
/** On a busy machine an engine could miss the default deadline and abstain, which would change the anomaly's content. */
const PATIENT = 'detection.ensemble.config.deadlineMs=600000';
/** Each anomaly takes two transactions, one of them for its evidence. */
const TRANSACTIONS = 2 * PACE;
/** Limits the intake, so that the backlog of an outage is not committed all at once. */
const INTAKE = VALIDATORS.flatMap((name) =>
  ['admissionsPerSecondMax', 'poolTransactionsMax'].map(
    (setting) => `${name}.validator.ingest.config.${setting}=${TRANSACTIONS}`,
  ),
);

const folder = temporaryFolder('cybermesh-cluster-');
let services: Omit<Surroundings, 'data'> | undefined;
let cluster: ClusterRun | undefined;
let calm: CalmRun;

beforeAll(async () => {
  if (!canRun) return;
  calm = await calmRun();
  const kinds = new Set([...payloadsOf(calm.dataDir).values()].map(({ type }) => type));
  expect(kinds).toEqual(new Set(['port_scan', 'brute_force', 'dos', 'ddos']));
}, RUN_MS);
afterEach(async () => {
  await cluster?.stop();
  cluster = undefined;
  await services?.kafka.remove();
  await services?.postgres.close();
  services = undefined;
});
afterAll(() => folder.remove());

const start = async (): Promise<ClusterRun> => {
  const data = path.join(folder.path, 'cluster');
  mkdirSync(data);
  const kafka = await provideKafka();
  const [postgres] = await Promise.all([postgresServer(), kafka.start()]);
  services = { kafka, postgres };
  cluster = await startCluster(
    { ...services, data },
    {
      source: `pcap:${calm.capture}`,
      set: [`detector.${PATIENT}`, `detector.${PACED}`, ...INTAKE],
      parameters: { blockTxMax: TRANSACTIONS },
      keysOf: calm.dataDir,
    },
  );
  const run = cluster;
  await withComplaints(run, () => run.running.saw(/all six are ready/));
  return run;
};

/** Kills services and processes at seeded random times, until all anomalies of the capture are committed. */
const disturb = async (run: ClusterRun): Promise<void> => {
  const told: string[] = [];
  const beganMs = performance.now();
  const tell = (text: string): void => {
    told.push(`${((performance.now() - beganMs) / 1000).toFixed(1)} s: ${text}`);
  };
  try {
    await withComplaints(run, async () => {
      await inflict(run, faultPlan(SEED, calm.expected.length), tell);
      await run.running.saw(/detector +\| has ended with its source/);
      tell('the source has ended');
      await run.settled();
      tell('settled');
    });
  } catch (cause) {
    throw new Error(`seed ${SEED}\n${told.join('\n')}`, { cause });
  }
};

/** Checks that a run has committed exactly these anomalies, each of them once. */
const areSound = (traces: Traces, contents: readonly string[]): void => {
  const { facts, sql, policies, acks } = traces;
  expect(traces.contents).toEqual(contents);
  expect(traces.published).toEqual(contents);
  for (const chain of facts) expect(chain).toEqual(sql);
  expect(policies.length).toBeGreaterThan(0);
  expect(acks).toEqual({ applied: policies, failed: [] });
  expect(traces.sqlAcks).toEqual(policies);
};

/** Submits anomalies one at a time until `work` ends, waiting for each commit. Returns their content hashes. */
const agreeDuring = async (run: ClusterRun, work: Promise<unknown>): Promise<string[]> => {
  let isOver = false;
  const over = work.finally(() => {
    isOver = true;
  });
  const key = readPrivateKey(path.join(run.data, 'detector', 'keys', 'detector.pem'));
  const bus = await openBus(run.kafka, [TOPICS.anomalies], { create: undefined });
  const contents: string[] = [];
  const before = run.committed();
  try {
    while (!isOver) {
      const counter = contents.length + 1;
      const event = anomalyOf(
        { src_ip: `192.0.2.${1 + (counter % 250)}`, flows: counter },
        { tsMs: Date.now(), counter, key },
      );
      const value = encodeAnomaly(event);
      const told = { topic: TOPICS.anomalies, key: 'test', value, headers: {} };
      expect(await bus.publish([told])).toMatchObject([{ outcome: 'ok' }]);
      contents.push(hex(event.contentHash));
      await until(() => run.committed() >= before + contents.length, PATIENCE_MS, 1000);
    }
  } finally {
    await bus.close();
  }
  await over;
  return contents;
};

/** Checks and signs an order with the files that docs/cluster.md names, without publishing it. */
const tryOrder = ({ data, kafka }: ClusterRun) => {
  const genesis = path.join(data, 'genesis.json');
  const sha256 = readFileSync(`${genesis}.sha256`, 'utf8').trim();
  const sets = [
    `node.dataDir=${data}/enforcer`,
    `genesis.file=${genesis}`,
    `genesis.sha256=${sha256}`,
    `bus.brokers=["127.0.0.1:${kafka.ports.plain}"]`,
  ];
  return commandLine(
    ...[
      'decisions',
      'add',
      `${ROOT}/config/enforcer.yaml`,
      ...sets.flatMap((one) => ['--set', one]),
    ],
    ...['--key', `${data}/operator/keys/operator.pem`, '--block', '198.51.100.7', '--dry-run'],
  );
};

test.skipIf(!canRun)(
  `six processes over Kafka and PostgreSQL commit the same anomalies as one process does, none twice, all acknowledged: the broker, the database and each process killed once at the moments of seed ${SEED}, and validators restarted in turn (needs java, mvn, openssl and postgres)`,
  { timeout: RUN_MS },
  async () => {
    const run = await start();
    await disturb(run);
    expect(run.contents()).toEqual(calm.expected);

    const restart = ['cluster', 'restart', 'v1', 'v2', 'detector', '--data', run.data];
    const restarting = cybermesh(restart);
    const meanwhile = await agreeDuring(run, restarting);
    const { stdout, code } = await restarting;
    expect(stdout).toMatch(/v1 +\| back after .* s\nv2 +\| back after/);
    expect(stdout).toContain('detector | has ended with its source');
    expect(code).toBe(0);
    expect(meanwhile.length).toBeGreaterThan(1);
    await run.settled();
    expect(await tryOrder(run)).toMatchObject({ code: 0 });

    const pids = await Promise.all([...VALIDATORS, 'enforcer'].map(run.pidOf));
    expect(await run.stop()).toBe(0);
    for (const pid of pids) expect(() => process.kill(pid!, 0)).toThrow();
    expect(run.running.output()).not.toContain(run.postgres.password);
    expect(run.running.output()).not.toContain('SQL holds another');
    const traces = await tracesOf(run);
    areSound(traces, [...calm.expected, ...meanwhile].toSorted());
    // A detector that dies before it has recorded a publication repeats it, and validators reject the copy.
    const copies = new Set(['duplicate', 'replayed']);
    expect(traces.letters.filter(({ code }) => !copies.has(code))).toEqual([]);
  },
);

test('an embedded bus serves one process only, and cluster says so', async () => {
  const data = path.join(folder.path, 'refused');
  const refused = await commandLine('cluster', '--bus', 'embedded', '--data', data);
  expect(refused.code).toBe(2);
  expect(refused.err).toContain('the embedded bus serves one process only');
  const one = await commandLine('cluster', '--database', 'embedded', '--data', data);
  expect(one.err).toContain('an embedded one serves one process');
  const unknown = ['--set', 'v9.node.logLevel=debug'];
  const nobody = await commandLine('cluster', ...unknown, '--data', data);
  expect(nobody.err).toContain('there is no v9; there are v1, v2, v3, v4, enforcer, detector');
  const none = await commandLine('cluster', 'restart', '--data', data);
  expect(none).toMatchObject({ code: 1 });
  expect(none.err).toContain('no cluster has been started in that folder');
});
