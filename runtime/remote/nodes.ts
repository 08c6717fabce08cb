/** Validates the nodes over which a program spreads its tree, and selects this node's part of the tree. */
import path from 'node:path';
import { z } from 'zod';
import { keyPairIn } from '#native/crypto.ts';
import { parsed } from '../child-spec.ts';
import type { Nodes, SystemSpec } from '../spec.ts';
import { nodesSection } from '../topology/nodes-section.ts';
import { nodeSection } from '../topology/sections.ts';
import { spread } from './spread.ts';

export type NodesOptions = {
  /** Every node by its name, this one included: the same on all of them. */
  readonly nodes?: {
    readonly [name: string]: {
      /** Multiaddr at which the others reach it, such as `/ip4/10.0.0.2/tcp/7400`. */
      readonly address: string;
      /** The address to listen on if it differs from `address`, such as `/ip4/0.0.0.0/tcp/7400` behind NAT or a proxy. */
      readonly listen?: string;
      /** Its public key, 64 hexadecimal digits. */
      readonly key: string;
    };
  };
  /** The private key of this node (default `node.pem` in dataDir). It is generated if the file is missing. */
  readonly keyFile?: string;
  /** A node that is silent for this long counts as unreachable (default 10,000). */
  readonly unreachableMs?: number;
};

const schema = z.strictObject({
  nodes: nodesSection,
  ...nodeSection.pick({ keyFile: true, unreachableMs: true }).shape,
});

/** Returns an error if this node's key is not the configured one. A missing key is generated, so the error can show its public key. */
export const keyFault = ({
  me,
  all,
  keyFile,
}: Omit<Nodes, 'unreachableMs'>): string | undefined => {
  const key = Buffer.from(keyPairIn(keyFile).publicKey).toString('hex');
  const own = all.find(({ name }) => name === me);
  return own?.key === key ? undefined : `the key of this node is ${key} (${keyFile})`;
};

/** Throws a TypeError for invalid options. If the configured key is wrong, the message shows this node's public key. */
export const onNodes = (spec: SystemSpec, options: NodesOptions): SystemSpec => {
  const { name: me, dataDir } = spec.node;
  const keyFile = path.resolve(options.keyFile ?? path.join(dataDir, 'node.pem'));
  const all = Object.entries(options.nodes ?? {}).map(([name, node]) => ({ name, ...node }));
  if (!all.some(({ name }) => name === me)) {
    const names = all.map(({ name }) => name).join(', ');
    throw new TypeError(`name: ${me} is none of the nodes, which are ${names}`);
  }
  // This check precedes schema validation, because the user cannot know the keys before the first start.
  const fault = keyFault({ me, keyFile, all });
  if (fault !== undefined) throw new TypeError(`nodes.${me}.key: ${fault}`);
  const given = { nodes: options.nodes, unreachableMs: options.unreachableMs };
  const { unreachableMs } = parsed(schema, given, 'nodes');
  const places: Nodes = { me, keyFile, unreachableMs, all };
  return { ...spec, nodes: places, root: spread(spec.root, places) };
};
