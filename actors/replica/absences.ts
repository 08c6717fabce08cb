/** Tells the operator why another validator is not reached. */
import { hex } from '#proto/bytes.ts';
import { isOtherKey, type Peer } from '#runtime/p2p/network.ts';
import type { Listening } from '#runtime/remote/listening.ts';
import { isOfAddress, notReachedText, type Since } from '#runtime/remote/troubles.ts';

export type NamedPeer = Peer & { readonly name: string };

export type Absences = {
  readonly onPeer: (id: string, connected: boolean) => void;
  readonly onFailed: (id: string, fault: unknown) => void;
};

type Absence = { readonly since: Since; readonly sinceMs: number; readonly said: Set<string> };

const isNoAddress = (fault: unknown): boolean =>
  fault instanceof Error && (isOfAddress(fault) || fault.name === 'NoValidAddressesError');

const reasonOf = (
  { name, address, publicKey }: NamedPeer,
  fault: unknown,
  since: Since,
): string => {
  const start = `${name} is not reached`;
  if (isOtherKey(fault)) {
    return `${start}: the node at ${address} has another key than the genesis file has for ${name}; correct peers.${name}`;
  }
  if (isNoAddress(fault)) {
    return `${start}: peers.${name} is ${address}, which is not a multiaddr such as /ip4/10.0.0.2/tcp/7001 or /dns4/host/tcp/7001`;
  }
  return notReachedText({ name, address, key: hex(publicKey) }, fault, since);
};

/** Says why no other machine can call this validator, if that is so. */
export const hiddenText = (
  name: string,
  { given, address, isHidden }: Listening,
): string | undefined =>
  isHidden
    ? `other machines cannot reach ${name}, because ${given} is ${address} on its own machine; set listen to an address such as /ip4/0.0.0.0/tcp/7001`
    : undefined;

/**
 * Gives each reason once for an absence, and only after `patienceMs`, so that a peer that just restarts causes no warning.
 * `ownFault` follows the first reason, because it does no harm while all peers are reached.
 */
export const absencesOf = (
  peers: readonly NamedPeer[],
  patienceMs: number,
  warn: (text: string) => void,
  ownFault?: string,
): Absences => {
  let unsaid = ownFault;
  const begun = (since: Since): Absence => ({ since, sinceMs: performance.now(), said: new Set() });
  const absent = new Map(peers.map(({ id }) => [id, begun('start')]));
  return {
    onPeer: (id, connected) => {
      if (connected) absent.delete(id);
      else absent.set(id, begun('loss'));
    },
    onFailed: (id, fault) => {
      const absence = absent.get(id);
      if (absence === undefined || performance.now() - absence.sinceMs < patienceMs) return;
      const reason = reasonOf(peers.find((peer) => peer.id === id)!, fault, absence.since);
      if (!absence.said.has(reason)) warn(reason);
      absence.said.add(reason);
      if (unsaid !== undefined) warn(unsaid);
      unsaid = undefined;
    },
  };
};
