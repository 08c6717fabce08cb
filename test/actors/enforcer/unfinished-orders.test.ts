/** What the operator and the audit log learn of an order that is still on its way when its command ends. */
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { lettersIn } from '#actors/audit/inbox.ts';
import { decisions } from '#actors/enforcer/decisions/command.ts';
import { ok } from '#proto/result.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { openEmbedded } from '#runtime/bus/embedded.ts';
import type { CliIo } from '#runtime/cli/command.ts';
import { runRecorded } from '#runtime/cli/recording.ts';
import { ACTORS_ROOT } from '#runtime/topology/actors.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';
import { genesis } from './policies.ts';

const OPERATOR_SEED = 12;

/** Runs `decisions add` on a bus that no validator reads. `meanwhile` is called when the order is published. */
const unanswered = async (meanwhile: () => void, faulty: Partial<Bus> = {}) => {
  const dataDir = freshFolder();
  const { node } = portOf(dataDir, genesis, []);
  const key = writeKeyFile(dataDir, 'operator', OPERATOR_SEED);
  const bus = openEmbedded({
    ...{ file: ':memory:', topics: Object.values(TOPICS), partitions: 1 },
    ...{ recordBytesMax: 1 << 20, topicBytesMax: 1 << 24, now: () => 0 },
    ...{ failed: () => undefined, recovered: () => undefined },
  });
  const publish: Bus['publish'] = (records) => bus.publish(records).finally(meanwhile);
  const actors = [{ actor: 'audit', path: 'audit' }];
  const view = { node: { ...node, dataDir }, genesis: node.genesis, actors };
  const errors: string[] = [];
  const io: CliIo = {
    ...{ json: false, out: () => undefined, err: (text) => void errors.push(text) },
    topology: async () => view as unknown as TopologyView,
    bus: async () => ok({ ...bus, publish, ...faulty }),
  };
  const args = ['add', 't.yaml', '--block', '198.51.100.7', '--key', key, '--wait', '100ms'];
  await runRecorded('decisions', decisions, args, io, ACTORS_ROOT);
  const [letter] = lettersIn(path.join(dataDir, 'audit'), () => false, 0);
  return { errors, deed: letter?.deed };
};

test('Ctrl-C says that the order is not taken back, and still ends the command', async () => {
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  onTestFinished(() => kill.mockRestore());
  const others = process.listeners('SIGINT');
  const { errors } = await unanswered(() => {
    for (const listener of process.listeners('SIGINT')) {
      if (!others.includes(listener)) listener('SIGINT');
    }
  });
  expect(errors).toEqual([expect.stringMatching(/^interrupted.*may yet be committed: op-\S+$/)]);
  expect(kill).toHaveBeenCalledWith(process.pid, 'SIGINT');
  expect(process.listeners('SIGINT')).toEqual(others);
});

test('the audit log says that an order without an answer may yet be committed', async () => {
  const { deed } = await unanswered(() => undefined);
  expect(deed).toMatchObject({
    ...{
      outcome: 'failed',
      reason: expect.stringMatching(/exit code 1.*may yet be committed: op-/),
    },
  });
});

const away = () => Promise.reject(new Error('the node closed the connection'));

test.each<[string, Partial<Bus>]>([
  ['does not confirm', { publish: async () => [{ outcome: 'unavailable' }] }],
  ['goes away at', { publish: away }],
  ['goes away after', { fetch: away }],
])('an order that the bus %s is named, and may yet be committed', async (_, faulty) => {
  const { errors, deed } = await unanswered(() => undefined, faulty);
  expect(errors).toEqual([expect.stringMatching(/may yet be committed: op-.*decisions list/)]);
  expect(errors[0]).not.toContain('try again');
  expect(deed?.reason).toMatch(/exit code 1.*may yet be committed: op-/);
});

test.each<[string, Partial<Bus>]>([
  ['was away before', { ends: away }],
  ['has refused for good', { publish: async () => [{ outcome: 'too-large' }] }],
])('an order is not said to be on its way if the bus %s', async (_, faulty) => {
  const { errors, deed } = await unanswered(() => undefined, faulty);
  expect([...errors, deed?.reason].join()).not.toContain('may yet');
  expect(deed?.reason).toContain('exit code 1');
});
