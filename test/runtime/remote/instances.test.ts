/** During a rolling deployment, two processes have the same key. */
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keyPairFromSeed } from '#native/crypto.ts';
import { openChannels } from '#runtime/remote/channels.ts';
import { INSTANCE_BYTES, Instances } from '#runtime/remote/instances.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';

const keyOf = (seed: Uint8Array) => keyPairFromSeed(seed).publicKey;
const freeAddress = async () => `/ip4/127.0.0.1/tcp/${await freePort()}`;

test('the new process leaves the connection of the old one alone, and takes over after it', async () => {
  const [shop, store] = [randomBytes(32), randomBytes(32)].sort((a, b) =>
    Buffer.compare(keyOf(a), keyOf(b)),
  );
  const events: string[] = [];
  const open = async (name: string, listen: string, address: string) => {
    const [seed, other] = name === 'store' ? [store!, shop!] : [shop!, store!];
    const channels = await openChannels({
      ...{ seed, listen, protocol: '', headStartMs: 0, silenceMs: 4000 },
      ...{ frameBytesMax: 1024, queueFramesMax: 0, queueBytesMax: 0 },
      peers: [{ id: 'other', address, publicKey: keyOf(other) }],
      ...{ onFrame: () => true, onRead: () => {}, onDropped: () => {} },
      onPeer: (_, isUp) => events.push(`${name} ${isUp ? 'up' : 'down'}`),
      onDuplicate: () => events.push(`${name} sees two`),
    });
    onTestFinished(() => channels.close());
    return channels;
  };
  const address = await freeAddress();
  await open('store', address, await freeAddress());
  const old = await open('old', await freeAddress(), address);
  await until(() => events.length >= 2);
  await open('new', await freeAddress(), address);
  await until(() => events.length >= 3);
  expect(events.slice(2)).toEqual(['store sees two']);
  await old.close();
  await until(() => events.includes('new up'));
});

test('neither a restart nor an older release is reported', () => {
  const report = vi.fn();
  const instances = new Instances(report);
  const [before, after] = [randomBytes(INSTANCE_BYTES), randomBytes(INSTANCE_BYTES)];
  const heard = [before, after, after, Buffer.of(2, 1)].map((one) => instances.isNewcomer(one));
  expect(heard).toEqual([false, true, true, false]);
  instances.forget();
  expect(instances.isNewcomer(after)).toBe(false);
  expect(report).not.toHaveBeenCalled();
});
