import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keyPairFromSeed } from '#native/crypto.ts';
import { openChannels } from '#runtime/remote/channels.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';

/** With this timeout, a node sends no heartbeat of its own accord during the test. */
const PATIENT_MS = 2 ** 31 - 1;

test('a node that beats slowly answers a neighbour that would take it for unreachable', async () => {
  const nodeOf = async (silenceMs: number) => {
    const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
    return { silenceMs, address, seed: randomBytes(32), beats: 0 };
  };
  const [hasty, patient] = [await nodeOf(1_000), await nodeOf(PATIENT_MS)];
  for (const own of [hasty, patient]) {
    const other = own === hasty ? patient : hasty;
    const { publicKey } = keyPairFromSeed(other.seed);
    const channels = await openChannels({
      ...{ seed: own.seed, listen: own.address, protocol: '', headStartMs: 0 },
      ...{ frameBytesMax: 1024, queueFramesMax: 0, queueBytesMax: 0, silenceMs: own.silenceMs },
      peers: [{ id: 'other', address: other.address, publicKey }],
      openDoor: async () => undefined,
      onFrame: () => ++own.beats > 0,
      ...{ onRead: () => {}, onPeer: () => {}, onDropped: () => {} },
    });
    onTestFinished(channels.close);
  }
  await expect(until(() => hasty.beats >= 2)).resolves.toBe(true);
});

test('no beats pile up for a node that is away', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const address = async () => `/ip4/127.0.0.1/tcp/${await freePort()}`;
  const { publicKey } = keyPairFromSeed(randomBytes(32));
  const onDropped = vi.fn();
  const channels = await openChannels({
    ...{ seed: randomBytes(32), listen: await address(), protocol: '', silenceMs: 10_000 },
    ...{ frameBytesMax: 1024, queueFramesMax: 0, queueBytesMax: 0 },
    peers: [{ id: 'other', address: await address(), publicKey }],
    ...{ onFrame: () => true, onRead: () => {}, onPeer: () => {}, onDropped },
  });
  vi.advanceTimersByTime(600_000);
  await channels.close();
  expect(onDropped).not.toHaveBeenCalled();
});
