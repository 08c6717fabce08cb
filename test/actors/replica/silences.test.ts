/** What a validator logs when the heartbeats of a peer stop and return, whatever its own clock does. */
import { expect, test } from 'vitest';
import { config } from '#actors/replica/config.ts';
import { createCore } from '#actors/replica/core.ts';
import type { Commands, Self } from '#actors/replica/messages.ts';
import { heartbeatBytes } from '#proto/consensus/messages.ts';
import { recorder } from '#runtime/recorder.ts';
import { opened } from '#test/kit/actors/replica-opened.ts';
import { simulatedCrypto as crypto } from '#test/kit/simulator/signatures.ts';
import {
  committee,
  genesis,
  genesisCertificateBy,
  idOfKey,
  ordered,
} from '#test/kit/simulator/signed.ts';

const HOUR_MS = 3_600_000;
const other = ordered[1]!;
const { id: peer, name: validator } = committee.validators[1]!;
const SILENT = { text: 'a peer is silent', fields: { peer, validator } };
const BACK = { text: 'a peer responds again', fields: { peer, validator } };

/** A validator that has just heard the first heartbeat of one peer. */
const watcher = () => {
  const core = createCore(crypto);
  const settings = config.parse({ name: 'v1', key: 'k', listen: '/ip4/127.0.0.1', peers: {} });
  const state = core.init(settings);
  const fx = recorder<Self, Commands>(true);
  const clock = { ms: genesis.timeMs + 2 * HOUR_MS };
  const tell = (message: Self): void => core.step(state, message, fx, clock.ms);
  const hear = (): void => {
    const { highQc } = state.machine!;
    const claim = { epoch: 0, view: 1, highQc, tc: null, committedHeight: 0 };
    const beat = { kind: 'heartbeat', ...claim, signer: idOfKey(other) } as const;
    const signature = other.sign(heartbeatBytes(committee.chainId, beat));
    tell({ kind: 'heard', from: peer, message: { ...beat, signature } });
  };
  const hearObserver = (): void => {
    const { highQc } = state.machine!;
    tell({ kind: 'heard', from: peer, message: { kind: 'incarnations', known: [], highQc } });
  };
  const tick = (times: number): void => {
    for (let n = 0; n < times; n++) {
      clock.ms += settings.heartbeatMs;
      tell({ kind: 'timer', id: 'heartbeat', view: 1 });
    }
  };
  const logged = () => fx.take().filter(({ effect }) => effect === 'log');
  tell(opened(genesisCertificateBy(ordered.slice(0, 3))));
  const none = new Uint8Array();
  const value = { height: 0, hash: none, stateRoot: none, proof: none };
  tell({ kind: 'headKnown', result: { ok: true, value } });
  logged();
  hear();
  return { clock, hear, hearObserver, tick, logged };
};

test('a clock that is set forward makes no peer silent', () => {
  const { clock, hear, tick, logged } = watcher();
  clock.ms += HOUR_MS;
  tick(1);
  hear();
  expect(logged()).toEqual([]);
});

test.each([0, -HOUR_MS])(
  'a peer that misses six heartbeats is reported once, and so is its return, with a clock that is set by %i ms',
  (byMs) => {
    const { clock, hear, tick, logged } = watcher();
    clock.ms += byMs;
    tick(6);
    expect(logged()).toEqual([]);
    tick(1);
    expect(logged()).toMatchObject([SILENT]);
    tick(10);
    hear();
    hear();
    expect(logged()).toMatchObject([BACK]);
  },
);

test('a peer that returns as an observer responds again, and is missed when it leaves again', () => {
  const { hearObserver, tick, logged } = watcher();
  tick(7);
  expect(logged()).toMatchObject([SILENT]);
  for (let n = 0; n < 10; n++) {
    hearObserver();
    tick(1);
  }
  expect(logged()).toMatchObject([BACK]);
  tick(7);
  expect(logged()).toMatchObject([SILENT]);
});
