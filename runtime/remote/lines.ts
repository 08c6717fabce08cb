/** Connects to the other nodes, with one libp2p host and a line to each node. */
import { readSeed } from '#native/crypto.ts';
import type { Declaration } from '../actor.ts';
import type { Network } from '../p2p/network.ts';
import type { Nodes } from '../spec.ts';
import type { ThreadControl } from '../system/thread.ts';
import type { Outbox } from './attention.ts';
import { type ChannelSettings, openChannels } from './channels.ts';
import { type Compare, comparing, GREETING_MS } from './disagreements.ts';
import { Line } from './line.ts';
import { listeningOf } from './listening.ts';
import { type Ground, Stage } from './stage.ts';
import {
  Absences,
  duplicateText,
  isOfAddress,
  listenError,
  otherKeyText,
  strangerText,
} from './troubles.ts';
import { WaitGraph } from './wait-graph.ts';
import { FRAME_BYTES_MAX } from './wire.ts';

const PROTOCOL = '/cybermesh/actors/1';
/** These limits exceed what all stand-ins together can have in flight, so the queue never drops a frame. */
const QUEUE = { queueFramesMax: 1 << 20, queueBytesMax: 2 ** 31 };

const outboxOf = (lines: readonly Line[]): Outbox => ({
  get isEmpty() {
    return lines.every((line) => line.outbox.isEmpty);
  },
  hurry: () => {
    let hasWritten = false;
    for (const line of lines) if (line.outbox.hurry()) hasWritten = true;
    return hasWritten;
  },
});

/** A greeting within a session changes nothing, in earlier releases too. It only shows the other node our clock. */
const keepGreeting = ({ shell }: Ground, lines: readonly Line[]): void => {
  const timer = setInterval(() => {
    if (shell.stopped) return clearInterval(timer);
    for (const line of lines) if (line.isUp) line.greet();
  }, GREETING_MS).unref();
};

/** Keeps the lines informed of the children that start and end on this node, and connects their proxies to the node's addresses. */
const followChildren = (
  { wiring }: Ground,
  { addresses, places }: Stage,
  lines: readonly Line[],
): void => {
  for (const { name, proxies } of lines) {
    proxies.inherit();
    addresses.importers.set(name, proxies);
  }
  addresses.learn(places);
  wiring.admitted = (changed) => addresses.learn(changed);
  wiring.parted = (actors) => {
    for (const { travellers } of lines) travellers.part(actors);
  };
};

const linesTo = (
  others: Nodes['all'],
  stage: Stage,
  graph: WaitGraph,
  send: (node: string, frame: Uint8Array) => void,
): ReadonlyMap<string, Line> =>
  new Map(
    others.map((node) => {
      const compare = comparing(stage, stage.self().name, node);
      const greeted: Compare = (hello, misfits) => {
        graph.heard(node.name, hello);
        compare(hello, misfits);
      };
      return [node.name, new Line(node.name, stage, (frame) => send(node.name, frame), greeted)];
    }),
  );

/**
 * Listens and maintains a line to each other node. Rejects with a ListenError if the address cannot be bound. Tests pass a network
 * with random faults as `open`. Resolves to the search for deadlocks between nodes.
 */
export const openLines = async (
  ground: Ground,
  { me, all, keyFile, unreachableMs }: Nodes,
  declarations: ReadonlyMap<number, Declaration>,
  open: (settings: ChannelSettings) => Promise<Pick<Network, 'send'>> = openChannels,
): Promise<ThreadControl['circle']> => {
  const listening = await listeningOf(all.find(({ name }) => name === me)!);
  // Stand-ins need no flight recorder, because they only forward the messages of other actors.
  const host = { ...ground.host, flightMessages: 0 };
  const stage = new Stage({ ...ground, host }, declarations);
  const others = all.filter(({ name }) => name !== me);
  const graph = new WaitGraph(stage);
  const lines = linesTo(others, stage, graph, (name, frame) => network.send(name, frame));
  const isRestarted = others.some(({ name }) => stage.incarnation(stage.programOf(name)) > 0);
  const absences = new Absences(me, listening, isRestarted, (text) => stage.log('warn', text));
  const miss = (): void => {
    for (const node of others) {
      if (lines.get(node.name)!.wasUp || ground.shell.stopped) continue;
      absences.missed(node);
      for (const index of stage.standInsOf(node.name)) stage.miss(index);
    }
  };
  setTimeout(miss, unreachableMs).unref();
  keepGreeting(ground, [...lines.values()]);
  followChildren(ground, stage, [...lines.values()]);
  stage.attend(outboxOf([...lines.values()]));
  const network = await open({
    seed: readSeed(keyFile),
    listen: listening.address,
    protocol: PROTOCOL,
    peers: others.map(({ name, address, key }) => {
      return { id: name, address, publicKey: Buffer.from(key, 'hex') };
    }),
    frameBytesMax: FRAME_BYTES_MAX,
    ...QUEUE,
    silenceMs: unreachableMs,
    onFrame: (from, bytes) => {
      if (bytes.length > 1) stage.gather(); // A one-byte frame is a heartbeat and carries no message.
      lines.get(from)!.receive(bytes);
      return true;
    },
    onRead: () => stage.handle(),
    onCongested: (name, isCongested) => lines.get(name)!.answers.congested(isCongested),
    onPeer: (name, isConnected) => lines.get(name)!.connected(isConnected),
    onDropped: (who, reason, stranger) => {
      const crowd = `connections from ${who} are refused: too many are not authenticated yet`;
      if (stranger !== undefined) stage.log('warn', strangerText(who, stranger, others));
      else if (reason !== 'refused-peer')
        stage.log('warn', reason === 'too-many-strangers' ? crowd : `${who}: ${reason}`);
    },
    onDuplicate: (name) => stage.log('warn', duplicateText(name)),
    onOtherKey: (peer) => stage.log('warn', otherKeyText(peer)),
    onFailed: (name, fault) => {
      if (!lines.get(name)!.wasUp) absences.failed(name, fault);
    },
  }).catch((fault: Error) => {
    throw isOfAddress(fault) ? listenError(me, listening, fault) : fault;
  });
  return (blocked) => graph.search(blocked, [...lines.values()]);
};
