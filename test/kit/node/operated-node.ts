/** Runs the local topology as a process and sends it commands, as an operator would. */
import path from 'node:path';
import { until } from '../actors/system.ts';
import { PATIENCE_MS } from '../test-run/patience.ts';
import { commandLine } from './command-line.ts';
import { FEW_THREADS } from './few-threads.ts';
import { LOCAL_TOPOLOGY, NO_SPARE, ownPorts, sourceSet } from './local-node.ts';
import { giveDatabase } from './new-database.ts';
import { launchCybermesh, type Running } from './processes.ts';

export type OperatedNode = {
  readonly run: Running;
  readonly dataDir: string;
  /** The API's base URL, such as http://127.0.0.1:9441/api/v1. */
  readonly api: string;
  /** Its settings, as `--set=path=value`. */
  readonly sets: readonly string[];
  /** Runs `node runtime <command> ... -o json` with the node's settings, and returns the parsed output. */
  readonly json: <T>(...args: readonly string[]) => Promise<T>;
  /** Sends SIGTERM and waits for the node to exit. */
  readonly stop: () => Promise<void>;
};

/** Starts a node without traffic on free ports, and resolves when its API is ready. */
export const operatedNode = async (
  dataDir: string,
  extra: readonly string[] = [],
): Promise<OperatedNode> => {
  const { set, apiPort } = await ownPorts();
  await giveDatabase(dataDir);
  const lines = [
    ...set,
    ...[NO_SPARE, ...FEW_THREADS],
    `node.dataDir=${path.resolve(dataDir)}`,
    ...sourceSet('none'),
    ...extra,
  ];
  const sets = lines.map((one) => `--set=${one}`);
  const run = launchCybermesh(['start', LOCAL_TOPOLOGY, ...sets]);
  const api = `http://127.0.0.1:${apiPort}/api/v1`;
  const isReady = async (): Promise<boolean> => {
    if (run.child.exitCode !== null) throw new Error(run.output());
    return (await fetch(`${api}/ready`).catch(() => undefined))?.status === 200;
  };
  await until(isReady, PATIENCE_MS, 100);
  return {
    ...{ run, dataDir, api, sets },
    json: async <T>(...args: readonly string[]): Promise<T> => {
      const line = [...args, '-o', 'json', ...sets];
      const { out, err } = await commandLine(...line);
      if (out === '') throw new Error(err);
      return JSON.parse(out) as T;
    },
    stop: async () => {
      run.signal('SIGTERM');
      await run.done;
    },
  };
};
