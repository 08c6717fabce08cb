/** How a command reports errors of the bus. */
import { expect, test } from 'vitest';
import { commandBus } from '#actors/bus/command-access.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { freePort } from '#test/kit/machine/ports.ts';

test('a broker that is down is a warning, because a dry run succeeds without it', async () => {
  const config = { driver: 'kafka', brokers: [`127.0.0.1:${await freePort()}`] };
  const view = { node: { dataDir: '' }, actors: [{ actor: 'bus', path: 'bus', config }] };
  const said: string[] = [];
  const bus = await commandBus(view as unknown as TopologyView, (text) => void said.push(text));
  if (!bus.ok) throw new Error(bus.error);
  await expect(bus.value.ends(TOPICS.policyUpdates, 'test')).rejects.toThrow();
  await bus.value.close();
  expect(said).toEqual([
    expect.stringMatching(/^warning: the bus waits for Kafka: nothing listens/),
  ]);
});
