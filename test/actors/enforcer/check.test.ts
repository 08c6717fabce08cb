import { expect, test } from 'vitest';
import { loadTopology } from '#runtime/topology/load.ts';
import { ROOT } from '#test/kit/node/processes.ts';

/** What is wrong with the local topology that has these settings. */
const problemsWith = async (...set: string[]): Promise<string[]> => {
  const source = ['kind=netflow', 'host=0.0.0.0'].map(
    (one) => `detection.telemetry.config.source.${one}`,
  );
  const result = await loadTopology('config/local.yaml', {
    cwd: ROOT,
    env: {},
    set: [...source, ...set],
  });
  return result.ok ? [] : result.error.map(({ path, message }) => `${path}: ${message}`);
};
const port = (number: number): string => `detection.telemetry.config.source.port=${number}`;
const backend = (name: string): string => `enforcer.config.backend=${name}`;

test('the port where the flows of routers arrive stays open', async () => {
  expect(await problemsWith(backend('nftables'))).toEqual([]);
});

test('another port that a policy could close is refused, with the setting that opens it', async () => {
  const closed = [
    'enforcer.config.failsafePorts: add udp/9995, where telemetry receives the flows of routers: a policy could cut them off',
  ];
  expect(await problemsWith(port(9995), backend('nftables'))).toEqual(closed);
  expect(await problemsWith(port(9995), backend('iptables'))).toEqual(closed);
  const open = 'enforcer.config.failsafePorts=[tcp/22, udp/9990-9999]';
  expect(await problemsWith(port(9995), backend('nftables'), open)).toEqual([]);
});

test('where no firewall of this host is changed nothing has to be open', async () => {
  expect(await problemsWith(port(9995), backend('noop'))).toEqual([]);
});

test('a real firewall behind made-up traffic gives a warning', async () => {
  const warningsWith = async (...set: string[]) => {
    const result = await loadTopology('config/local.yaml', { cwd: ROOT, env: {}, set });
    return result.ok ? result.value.warnings().map(({ message }) => message) : result.error;
  };
  expect(await warningsWith(backend('nftables'))).toEqual([
    'nftables enforces policies that come from made-up traffic: name a real source with --source',
  ]);
  expect(await warningsWith(backend('noop'))).toEqual([]);
  const real = 'detection.telemetry.config.source.kind=netflow';
  expect(await warningsWith(backend('nftables'), real)).toEqual([]);
});
