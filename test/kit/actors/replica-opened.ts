/** What the io of a replica loads, for the first validator of the simulator's committee with an empty data folder. */
import type { Opened } from '#actors/replica/messages.ts';
import type { GenesisCertificate } from '#proto/consensus/genesis-ready.ts';
import { committee, genesis, genesisClaim, idOfKey, ordered } from '#test/kit/simulator/signed.ts';
import { NONCE } from '#test/kit/simulator/solo.ts';

export const opened = (certificate: GenesisCertificate | null): { kind: 'opened' } & Opened => ({
  kind: 'opened',
  id: idOfKey(ordered[0]!),
  sign: ordered[0]!.sign,
  committee,
  genesis,
  configHash: genesisClaim.configHash,
  certificate,
  acceptanceSkewMs: 5000,
  blockTxMax: 500,
  blockBytesMax: 1 << 20,
  ...{ durable: null, blocks: [], nonce: NONCE, incarnations: [] },
});
