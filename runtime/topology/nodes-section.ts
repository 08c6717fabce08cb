/** The section `nodes` of a topology: the machines over which its tree is spread. */

import { z } from 'zod';
import { PORT_MAX } from '#proto/ip.ts';

export const word = z
  .string()
  .regex(
    /^[a-z][a-z0-9-]*$/,
    'a name starts with a letter; then letters, digits and - (lower case)',
  );

const address = z
  .string()
  .regex(/^\/(ip4|ip6|dns4|dns6)\/[^/]+\/tcp\/\d+$/, 'expected /ip4/10.0.0.2/tcp/7400');

/** If no nodes are listed, the whole tree runs in one process. */
export const nodesSection = z
  .record(
    word,
    z.strictObject({
      address: address.describe(
        'Multiaddr at which other nodes reach it, such as /ip4/10.0.0.2/tcp/7400',
      ),
      listen: address
        .optional()
        .describe(
          'Multiaddr to listen on instead of `address`, such as /ip4/0.0.0.0/tcp/7400 behind NAT',
        ),
      key: z
        .string()
        .regex(/^[0-9a-f]{64}$/, 'expected 64 hexadecimal digits in lower case')
        .describe('Its public key as node runtime keygen prints it: 64 hexadecimal digits'),
    }),
  )
  .superRefine((nodes, context) => {
    const names = Object.keys(nodes);
    // With `listen`, a wrong `address` does not keep the node from starting and calling the others.
    for (const [name, node] of Object.entries(nodes)) {
      if (!(Number((node.listen ?? node.address).split('/').at(-1)) > PORT_MAX)) continue;
      const path = [name, node.listen === undefined ? 'address' : 'listen'];
      context.addIssue({ code: 'custom', path, message: `expected a port of at most ${PORT_MAX}` });
    }
    for (const setting of ['address', 'key'] as const) {
      names.forEach((name, k) => {
        const first = names
          .slice(0, k)
          .find((one) => nodes[one]![setting] === nodes[name]![setting]);
        if (first === undefined) return;
        const message = `expected another one than that of ${first}`;
        context.addIssue({ code: 'custom', path: [name, setting], message });
      });
    }
  });
