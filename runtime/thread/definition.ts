/**
 * Names the mistakes in an actor's definition that keep it from starting, for programs that no compiler has checked. Each check throws
 * a TypeError that begins with the actor's path.
 */
import { compile } from '#native/lanes/layout.ts';
import type { Actor, Address, ServiceKey } from '../actor.ts';
import { declarationFaults, hasMessages } from '../mailbox/declaration-faults.ts';
import { addresseesOf, isService, layoutsOf, sendsOf } from '../system/sendings.ts';

const partFault = ({ self, core, config, io, offers }: Actor): string | undefined => {
  if (!hasMessages(self)) return '`self` must be the result of `address(name, messages)`';
  if (typeof core?.init !== 'function') return '`core` must be an object with a function `init`';
  if (config !== undefined && typeof config?.safeParse !== 'function')
    return '`config` must be a schema, such as `z.strictObject({ ... })`';
  if (io !== undefined && typeof io !== 'function')
    return '`io` must be a function, `(config, port) => ({ commands })`';
  if (!Array.isArray(offers ?? [])) return '`offers` must be an array of services';
  return undefined;
};

/** Checks what does not depend on the actor's settings. */
export const checkDefinition = (actor: Actor, path: string): void => {
  const fault = partFault(actor);
  if (fault !== undefined) throw new TypeError(`${path}: in defineActor, ${fault}`);
};

/** Checks `sends`, and the messages that the actor receives and sends. */
export const checkMessages = (actor: Actor, config: unknown, path: string): void => {
  const sends = sendsOf(actor, config);
  if (!Array.isArray(sends)) {
    const fault = '`sends` must be an array of addresses, or `[]` if the actor only replies';
    throw new TypeError(`${path}: in defineActor, ${fault}`);
  }
  const wrong = sends.findIndex((to) => !hasMessages(to));
  if (wrong >= 0) {
    const hint =
      sends[wrong] === undefined
        ? 'If two modules import each other, move their addresses to a third'
        : 'Use what `address` or `service` returns';
    throw new TypeError(`${path}: in defineActor, \`sends[${wrong}]\` is not an address. ${hint}`);
  }
  const faults = [actor.self, ...sends].flatMap((to: Address | ServiceKey) =>
    declarationFaults(to.declaration).map(
      ({ where, text }) => `${where} of ${isService(to) ? to.service : to.name} ${text}`,
    ),
  );
  if (faults.length === 0) return;
  // An actor whose other messages work is only warned of (misuse.ts), so this tries what its start would do.
  try {
    compile(structuredClone(actor.self.declaration));
    layoutsOf(actor, config);
    addresseesOf(actor, config);
  } catch (cause) {
    throw new TypeError(`${path}: ${[...new Set(faults)].join('\n')}`, { cause });
  }
};
