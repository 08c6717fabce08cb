/**
 * Claim: a million anomalies in the state take less than 500 MiB of a validator's memory, and a restart with them less than ten
 * seconds. Blocks of 1,000 anomalies with their nonces, at 140 anomalies a second of the chain's time, are written by the
 * executor's store and ledger; nobody signs or verifies.
 *
 *   node bench/ledger.ts [anomalies] [-o json]
 */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { config } from '#actors/executor/config.ts';
import { io } from '#actors/executor/io.ts';
import { beginLedger, type Ledger, seal } from '#actors/executor/ledger.ts';
import type { Self } from '#actors/executor/messages.ts';
import { rulesOf } from '#actors/executor/rules.ts';
import { headVersion, type Version } from '#actors/executor/version.ts';
import { crypto } from '#native/crypto.ts';
import { EMPTY, hex, utf8 } from '#proto/bytes.ts';
import { encodeHeader } from '#proto/consensus/header.ts';
import { genesisChanges } from '#proto/genesis-state.ts';
import { changedPages, rootOf, update } from '#proto/merkle-tree.ts';
import { anomalyKey, encodeState, minuteOf, nonceStateKey } from '#proto/state.ts';
import { uuidOf } from '#proto/wire/ai-signature.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { executorHost, portOf } from '#test/kit/chain/executor-host.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { argumentsOf } from './kit/arguments.ts';
import { provenance } from './kit/provenance.ts';

const BLOCK = 1000;
const BLOCK_MS = 7000;
const MIB = 1 << 20;

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;
const heapMib = (): number => {
  collect();
  return process.memoryUsage().heapUsed / MIB;
};

type Changes = Map<string, Uint8Array | null>;
const producer = hex(crypto.sha256(EMPTY));

/** Adds one block of anomalies, numbered from `from`, and returns the keys of their nonces. */
const addAnomalies = (changes: Changes, from: number, height: number, timeMs: number) => {
  const nonces: string[] = [];
  for (let n = from; n < from + BLOCK; n += 1) {
    const contentHash = hex(crypto.sha256(utf8(`${n}`)));
    const anomaly = { contentHash, producer, type: 'port_scan', severity: 5, height };
    const rest = { confidencePpm: 900_000, tsMs: timeMs, policy: '', suppressed: 'active' };
    const id = uuidOf(crypto.sha256(utf8(contentHash)));
    changes.set(anomalyKey(id), encodeState({ ...anomaly, ...rest, committedMs: timeMs }));
    const nonce = nonceStateKey(minuteOf(timeMs), producer, contentHash.slice(0, 32));
    changes.set(nonce, encodeState(contentHash));
    nonces.push(nonce);
  }
  return nonces;
};

const nextVersion = (ledger: Ledger, changes: Changes, timeMs: number): Version => {
  const { head, rules } = ledger;
  const tree = update(head.tree, changes, crypto);
  const { height, view } = head.header;
  const place = { height: height + 1, view: view + 1, parentView: view, parentHash: head.hash };
  const header = { ...head.header, ...place, timeMs, stateRoot: hex(rootOf(tree)) };
  return { ...headVersion(header, tree, rules.crypto), changes, parent: head };
};

type Filled = { readonly heap: number; readonly stateRoot: string };

const fill = async (folder: string, anomalies: number): Promise<Filled> => {
  const genesis = testGenesis();
  const settings = config.parse({});
  const { commands, close } = await io(settings, portOf<Self>(folder, genesis, []));
  const first = genesisChanges(genesis, crypto);
  const ledger = beginLedger(rulesOf(genesis, crypto), settings.horizonBlocks, genesis, first);
  const { header, tree } = ledger.head;
  commands.load({});
  commands.begin({ header, changes: first, pages: changedPages(null, tree) });
  const before = heapMib();
  const remembered: string[][] = [];
  for (let made = 0; made < anomalies; made += BLOCK) {
    const timeMs = ledger.head.header.timeMs + BLOCK_MS;
    const changes: Changes = new Map();
    remembered.push(addAnomalies(changes, made, made / BLOCK + 1, timeMs));
    const isOver = remembered.length * BLOCK_MS > genesis.parameters.nonceTtlMs;
    for (const key of isOver ? (remembered.shift() ?? []) : []) changes.set(key, null);
    const version = nextVersion(ledger, changes, timeMs);
    const { hash } = version;
    const bytes = { header: encodeHeader(version.header), committed: EMPTY, proof: EMPTY };
    const row = { height: version.header.height, hash, ...bytes, changes: [...changes] };
    const pages = changedPages(ledger.head.tree, version.tree);
    commands.append({ blocks: [row], pages, horizonBlocks: settings.horizonBlocks });
    seal(ledger, version, EMPTY);
  }
  const heap = heapMib() - before;
  await close?.();
  // Reading the ledger here keeps it from being garbage-collected before the measurement.
  return { heap, stateRoot: ledger.head.header.stateRoot };
};

const { values, positionals } = argumentsOf({
  allowPositionals: true,
  options: { output: { type: 'string', short: 'o' } },
});
const anomalies = Number(positionals[0] ?? 100_000);
const made = temporaryFolder('cybermesh-ledger-');
try {
  const { heap, stateRoot } = await fill(made.path, anomalies);
  const [atMs, used] = [performance.now(), process.cpuUsage()];
  const host = await executorHost(made.path, testGenesis());
  const restartMs = performance.now() - atMs;
  const { user, system } = process.cpuUsage(used);
  if (host.state.chain?.ledger.head.header.stateRoot !== stateRoot)
    throw new Error('another state');
  host.close();
  const result = {
    at: provenance(),
    anomalies,
    heapMib: Math.round(heap),
    restartS: Math.round(restartMs / 100) / 10,
    restartProcessorS: Math.round((user + system) / 1e5) / 10,
  };
  process.stdout.write(`${JSON.stringify(result, null, values.output === 'json' ? 0 : 2)}\n`);
} finally {
  made.remove();
}
