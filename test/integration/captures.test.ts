import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { MIGRATIONS, STORE_FILE } from '#actors/feedback/store.ts';
import { openStore } from '#native/store.ts';
import { discrepancies, incidentsOf, runSource, warningsOf } from '#test/kit/node/capture-run.ts';
import { FEW_THREADS } from '#test/kit/node/few-threads.ts';
import { LOCAL_TOPOLOGY, NO_SPARE } from '#test/kit/node/local-node.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { capture, flows, hasData } from '#test/kit/traffic/data.ts';
import { hasTshark } from '#test/kit/traffic/tshark.ts';
import { countFlows } from '../../bench/kit/flow-count.ts';
import { closeReceivers, httpReceiver, status } from '../actors/notify/receivers.ts';

afterEach(closeReceivers);

test.skipIf(!hasData || !hasTshark)(
  'packets and flows of a password guesser are those that tshark reads, and it is committed (needs the data folder, tshark)',
  async () => {
    const file = capture('brute_force__zeek__bruteforce.pcap.gz');
    const counted = countFlows(file);
    const run = await runSource(`pcap:${file}`, { set: [NO_SPARE, ...FEW_THREADS] });
    expect(run.read?.packets).toBe(counted.frames);
    expect(run.read).toMatchObject({ notIp: counted.frames - counted.ip, malformed: 0 });
    expect(run.report.stages.flows).toBe(counted.flows);
    expect(discrepancies(run)).toEqual([]);
    expect(warningsOf(run)).toEqual([]);
    expect(new Set(incidentsOf(run).map(({ type }) => type))).toEqual(new Set(['brute_force']));
  },
);

test.skipIf(!hasData)(
  'the members of a pool of ml share the batches, and their scores reach the detection (needs the data folder)',
  async () => {
    const made = temporaryFolder();
    onTestFinished(made.remove);
    const file = path.join(made.path, 'flood.csv');
    const rows = String(gunzipSync(readFileSync(flows('wed')))).split('\n');
    const flood = rows.filter((row) => row.includes('Hulk')).slice(0, 1500);
    writeFileSync(file, [rows[0], ...flood].join('\n'));
    const pool = ['engines.ml.pool={ size: 2 }', 'telemetry.config.batchMax=50'];
    const set = [NO_SPARE, ...FEW_THREADS.filter((line) => !line.includes('engines.ml'))];
    const run = await runSource(`flows:${file}`, {
      set: [...set, ...pool.map((line) => `detection.${line}`)],
    });
    expect([...discrepancies(run), ...warningsOf(run)]).toEqual([]);
    const members = run.report.actors.filter(({ name }) => name.includes('engines.ml.'));
    expect(members.map(({ messages }) => messages > 1)).toEqual([true, true]);
    const engines = [...run.payloads.values()].flatMap((payload) => payload.engines);
    expect(engines.map(({ engine }) => engine)).toContain('ml');
  },
);

const raiseScanThreshold = (dataDir: string): void => {
  mkdirSync(path.join(dataDir, 'feedback'));
  const store = openStore(path.join(dataDir, 'feedback', STORE_FILE), { migrations: MIGRATIONS });
  const change = `(at_ms, threat, before, after, cause) VALUES (?, 'port_scan', 0, 2, 'verdicts')`;
  store.statement<[number]>(`INSERT INTO threshold_changes ${change}`).run(Date.now());
  store.close();
};

test.skipIf(!hasData)(
  'a short capture is judged by the learned thresholds, and its alert is sent before the run ends (needs the data folder)',
  async () => {
    const made = temporaryFolder();
    onTestFinished(made.remove);
    const { url, received } = await httpReceiver(status(200));
    const [topology, secretFile] = [path.join(made.path, 'node.yaml'), import.meta.filename];
    const config = { webhook: { url, secretFile }, gatherMs: 600_000 };
    const line = { name: 'notify', actor: 'notify', start: 'background', config };
    writeFileSync(topology, `${readFileSync(LOCAL_TOPOLOGY)}    - ${JSON.stringify(line)}\n`);
    const file = capture('port_scan__ndpi__synscan.pcap.gz');
    const run = await runSource(`pcap:${file}`, {
      topology,
      set: [NO_SPARE, ...FEW_THREADS, 'detection.ensemble.config.loneThreshold=0.7'],
      prepare: raiseScanThreshold,
    });
    expect(warningsOf(run)).toEqual([]);
    expect(incidentsOf(run)).toMatchObject([{ thresholds: { confidence: 0.72 } }]);
    expect(received.map(({ body }) => JSON.parse(body))).toMatchObject([{ kind: 'incident' }]);
  },
);
