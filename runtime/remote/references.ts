/**
 * How other nodes name a child that was started at run time: `.nodes.gpu-1.sessions.ann@<id>`. The id is that of the child's start, so
 * a reference never leads to a later namesake. On the wire, the mailbox settings of a running child follow, because senders need them.
 */
import { addressesIn, type Field } from '#native/lanes/fields.ts';
import { oncePer } from '#proto/once-per.ts';
import type { Address } from '../actor.ts';
import type { OnFull } from '../spec.ts';
import type { ActorPlace } from '../system/directory.ts';
import { programPath } from './spread.ts';

export type Reference = {
  readonly node: string;
  /** The path of the actor, pool or group on that node. */
  readonly path: string;
  readonly startId: string;
  readonly mailbox?: ActorPlace['mailbox'];
};

const REFERENCE =
  /^\.nodes\.([a-z][a-z0-9-]*)\.([a-z][a-z0-9.-]{0,32767})@([0-9a-f]{12})(?: ([1-9]\d{0,8}) (backpressure|drop-new|fail))?$/;

/** Reads a branch or its wire form. Returns undefined for an ordinary path. */
export const referenceIn = (branch: string): Reference | undefined => {
  const [, node, path, startId, depth, onFull] = REFERENCE.exec(branch) ?? [];
  if (node === undefined) return undefined;
  const mailbox = depth ? { depth: Number(depth), onFull: onFull as OnFull } : undefined;
  return { node, path: path!, startId: startId!, mailbox };
};

/** The path of the child's proxy, below that of its node's program. */
export const proxyNameOf = ({ path, startId }: Reference): string => `${path}@${startId}`;

export const branchOf = (reference: Reference): string =>
  `.${programPath(reference.node)}.${proxyNameOf(reference)}`;

export const wireFormOf = (reference: Reference): string => {
  const { mailbox } = reference;
  return branchOf(reference) + (mailbox ? ` ${mailbox.depth} ${mailbox.onFull}` : '');
};

const nestedAddresses = oncePer(addressesIn);

/** Returns a copy of `value` in which each address has a new branch. `change` gets the address with its field's declaration. */
export const withBranches = (
  field: Field<unknown>,
  value: unknown,
  change: (address: Required<Address>) => string,
): unknown => {
  if (value === undefined || nestedAddresses(field).length === 0) return value;
  const { code, of, item, fields = {} } = field;
  if (code === 'optional') return withBranches(item!, value, change);
  if (code === 'list') return (value as unknown[]).map((one) => withBranches(item!, one, change));
  if (code === 'address') {
    const address = { ...(of as Address), branch: (value as Required<Address>).branch };
    return { ...address, branch: change(address) };
  }
  const copy: Record<string, unknown> = { ...(value as object) };
  for (const [name, inner] of Object.entries(fields)) {
    if (Object.hasOwn(copy, name)) copy[name] = withBranches(inner, copy[name], change);
  }
  return copy;
};
