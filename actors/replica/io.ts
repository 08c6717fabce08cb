/** The replica's disk and network io. Frames are decoded here, once. */
import { isAbsolute, join } from 'node:path';
import { crypto, readPrivateKey, readSeed } from '#native/crypto.ts';
import { readGenesis } from '#native/genesis-file.ts';
import { hex } from '#proto/bytes.ts';
import { type Committee, validatorId } from '#proto/consensus/committee.ts';
import {
  type GenesisClaim,
  peerSetHash,
  verifyGenesisCertificate,
} from '#proto/consensus/genesis-ready.ts';
import { decodeMessage, encodeMessage, MESSAGE_BYTES_MAX } from '#proto/consensus/messages.ts';
import { configHash, genesisCommittee } from '#proto/genesis.ts';
import { headerOfGenesis } from '#proto/genesis-state.ts';
import type { Io, IoPort } from '#runtime/actor.ts';
import { type Network, openNetwork } from '#runtime/p2p/network.ts';
import { listeningOf } from '#runtime/remote/listening.ts';
import { isOfAddress, SYSTEM_CODE } from '#runtime/remote/troubles.ts';
import { absencesOf, hiddenText, type NamedPeer } from './absences.ts';
import { attestationOf } from './ceremony.ts';
import type { ReplicaConfig } from './config.ts';
import type { Commands, Self } from './messages.ts';
import { peerShares, type Shares } from './shares.ts';
import { openReplicaStore, type ReplicaStore } from './store.ts';

const SILENCE_FACTOR = 3;

const peersOf = (config: ReplicaConfig, committee: Committee, self: string): readonly NamedPeer[] =>
  committee.validators
    .filter(({ id }) => id !== self)
    .map(({ id, name, publicKey }) => {
      const address = config.peers[name];
      if (address === undefined) {
        throw new Error(`config.peers names no address for validator ${name} of the genesis file`);
      }
      return { id, name, publicKey, address };
    });

const keyFile = (config: ReplicaConfig, port: IoPort<Self>): string =>
  isAbsolute(config.key) ? config.key : join(port.node.dataDir, 'keys', config.key);

/** Loads this replica's identity. Throws if its key is not the one that the genesis lists under its name. */
const identityOf = (config: ReplicaConfig, port: IoPort<Self>, committee: Committee) => {
  const file = keyFile(config, port);
  const pair = readPrivateKey(file);
  const id = validatorId(pair.publicKey, crypto);
  const validator = committee.validators.find((one) => one.name === config.name);
  if (validator?.id !== id) {
    throw new Error(
      `${file} is not the key that the genesis file has for validator ${config.name}`,
    );
  }
  return { id, sign: pair.sign, seed: readSeed(file) };
};

/**
 * Loads the certificate of an earlier start. Throws if it is for another configuration, which means that the genesis file or
 * the data folder was replaced. The validator would otherwise vote in a chain that its committee has not agreed on.
 */
const keptCertificate = (store: ReplicaStore, claim: GenesisClaim, committee: Committee) => {
  const certificate = store.certificate();
  if (certificate === null) return null;
  const verified = verifyGenesisCertificate(certificate, claim, { committee, crypto });
  if (verified.ok) return certificate;
  throw new Error(
    verified.error === 'config-hash'
      ? `config hash differs: this data folder began with the genesis ${certificate.configHash}, the genesis file has ${claim.configHash}`
      : `the genesis certificate of this data folder does not verify: ${verified.error}`,
  );
};

type Deliver = (message: Self) => void;

/** Decodes and delivers a frame. Returns false if the mailbox does not accept the message. */
const hear = (
  port: IoPort<Self>,
  peers: readonly NamedPeer[],
  from: string,
  bytes: Uint8Array,
  traceparent: string,
): boolean => {
  const message = decodeMessage(bytes);
  if (message.ok) return port.deliver({ kind: 'heard', from, message: message.value }, traceparent);
  port.emit('frames_refused', 1);
  const validator = peers.find(({ id }) => id === from)?.name ?? '';
  port.log('warn', 'a peer sent what is no message', {
    validator,
    peer: from,
    reason: message.error,
  });
  return true;
};

/** libp2p's words for a malformed address name no setting of ours. An error of the system, such as a port in use, stays as it is. */
const listenFault = ({ listen }: ReplicaConfig, fault: Error): Error => {
  if (!isOfAddress(fault) || SYSTEM_CODE.test(fault.message)) return fault;
  const text = `config.listen is ${listen}, which is not a multiaddr such as /ip4/0.0.0.0/tcp/7001`;
  return new Error(text, { cause: fault });
};

type Own = {
  readonly seed: Uint8Array;
  readonly peers: readonly NamedPeer[];
  readonly greeting: Uint8Array;
};

/** Opens the streams to the other validators. Their frames are decoded before they enter the mailbox. */
const peerNetwork = async (
  config: ReplicaConfig,
  port: IoPort<Self>,
  self: Own,
  deliver: Deliver,
  shares: Shares,
): Promise<Network> => {
  // A suspected peer may just be busy, and reconnecting would add load on both sides.
  const silenceMs = SILENCE_FACTOR * config.heartbeatMs * config.heartbeatsMissedMax;
  const listening = await listeningOf({ name: config.name, address: config.listen, key: '' });
  const warn = (text: string): void => port.log('warn', text);
  const absences = absencesOf(self.peers, silenceMs, warn, hiddenText(config.name, listening));
  return openNetwork({
    ...self,
    listen: listening.address,
    protocol: config.protocol,
    frameBytesMax: MESSAGE_BYTES_MAX,
    queueFramesMax: config.queueFramesMax,
    queueBytesMax: config.queueBytesMax,
    silenceMs,
    onFrame: (from, bytes, traceparent) =>
      shares.within(from, bytes.length, () => hear(port, self.peers, from, bytes, traceparent)),
    onPeer: (id, connected) => {
      absences.onPeer(id, connected);
      deliver({ kind: 'peer', id, connected });
    },
    onFailed: absences.onFailed,
    onDropped: (id, reason, stranger) => {
      port.emit(`frames_dropped_${reason.replaceAll('-', '_')}`, 1);
      if (stranger !== undefined)
        port.log('warn', 'a stranger was refused', { peer: id, ...stranger });
    },
  }).catch((fault: Error) => {
    throw listenFault(config, fault);
  });
};

type Write = Commands['persist'];

/** Writes of one event loop turn share one fsync. Only the newest safety record is stored, as it supersedes the others. */
const joinedWrites = (store: ReplicaStore, deliver: Deliver) => {
  let waiting: Write[] = [];
  let writing: Promise<void> | undefined;
  const write = (): void => {
    const work = waiting;
    waiting = [];
    writing = undefined;
    const newest = work.at(-1);
    if (newest === undefined) return;
    const blocks = work.flatMap(({ block }) => (block === null ? [] : [block]));
    const incarnations = work.flatMap((one) => one.incarnations);
    store.write(newest.record, blocks, incarnations);
    deliver({ kind: 'persisted', seq: newest.seq });
  };
  return (work: Write): Promise<void> => {
    waiting.push(work);
    writing ??= new Promise((resolve, reject) => {
      setImmediate(() => {
        try {
          write();
          resolve();
        } catch (error) {
          reject(error);
        }
      });
    });
    return writing;
  };
};

export const io: Io<ReplicaConfig, Self, Commands> = async (config, port) => {
  const genesis = readGenesis(port.node.genesis);
  const committee = genesisCommittee(genesis, crypto);
  const self = identityOf(config, port, committee);
  const store = openReplicaStore(join(port.dataDir, 'safety.sqlite'), crypto);
  const claim = {
    chainId: committee.chainId,
    configHash: hex(configHash(genesis, crypto)),
    peerSetHash: peerSetHash(committee, crypto),
  };
  const certificate = keptCertificate(store, claim, committee);
  const deliver: Deliver = (message) => {
    // Losing a `persisted` message would stall the replica permanently.
    if (!port.deliver(message)) throw new Error('the mailbox of the replica is full');
  };
  const peers = peersOf(config, committee, self.id);
  const shares = peerShares((message) => port.deliver(message));
  // A peer must be able to refuse this genesis before it reads anything else.
  const greeting = encodeMessage({ kind: 'genesis-ready', ready: attestationOf(claim, self) });
  const own = { seed: self.seed, peers, greeting };
  const network = await peerNetwork(config, port, own, deliver, shares);
  return {
    commands: {
      load: () =>
        deliver({
          kind: 'opened',
          id: self.id,
          sign: self.sign,
          committee,
          genesis: headerOfGenesis(genesis, crypto),
          configHash: claim.configHash,
          certificate,
          acceptanceSkewMs: genesis.parameters.acceptanceSkewMs,
          blockTxMax: genesis.parameters.blockTxMax,
          blockBytesMax: genesis.parameters.blockBytesMax,
          ...store.load(),
        }),
      persist: joinedWrites(store, deliver),
      release: shares.release,
      keepCertificate: (one) => {
        store.keepCertificate(one);
        deliver({ kind: 'certificateKept' });
      },
      serveStored: ({ to, hash }) => {
        const stored = store.block(hash);
        // If the mailbox is full, the peer will ask another validator.
        if (stored === null) return void port.deliver({ kind: 'notStored', to });
        network.send(to, encodeMessage({ kind: 'block-reply', ...stored }), port.traceparent());
      },
      send: ({ to, frame }) => {
        const traceparent = port.traceparent();
        if (to === null) network.broadcast(frame, traceparent);
        else network.send(to, frame, traceparent);
      },
    },
    close: async () => {
      await network.close();
      store.close();
    },
  };
};
