/** Refuses the ways of sending that the types forbid, for programs that no compiler checks. */
import { type Declaration, isDelivery, isQuestion } from '#native/lanes/fields.ts';
import { oncePer } from '#proto/once-per.ts';
import type { Address } from '../actor.ts';

export type Verb = 'tell' | 'ask' | 'deliver';
/** How each kind of message of an address is sent. */
export type Verbs = ReadonlyMap<string, Verb>;

const DECLARED = {
  tell: 'without `question` or `delivery`',
  ask: 'with `question`',
  deliver: 'with `delivery`',
};

export const verbsOf = oncePer(
  (declaration: Declaration): Verbs =>
    new Map(
      Object.entries(declaration).map(([kind, declared]) => [
        kind,
        isQuestion(declared) ? 'ask' : isDelivery(declared) ? 'deliver' : 'tell',
      ]),
    ),
);

/**
 * Throws a TypeError if the message is declared for another verb. Call it only where such a message would be lost, because programs
 * rely on the other cases. An unknown kind is refused when the message is written.
 */
export const checkVerb = (verbs: Verbs, { name }: Address, kind: string, used: Verb): void => {
  const verb = verbs.get(kind) ?? used;
  if (verb === used) return;
  throw new TypeError(
    `${kind} of ${name} is declared ${DECLARED[verb]}: send it with \`${verb}\`, not with \`${used}\``,
  );
};

/** Throws a TypeError unless the value is an address. */
export const checkAddress = (to: Address): void => {
  if (to?.declaration !== undefined) return;
  if (typeof to !== 'object' || to === null) throw new TypeError(`${String(to)} is not an address`);
  throw new TypeError(
    'ok' in to
      ? 'the result of a start is not an address: check its `ok` and use its `value`'
      : 'this object is not an address: use what `address` or `start` returns',
  );
};
