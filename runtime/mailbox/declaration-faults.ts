/**
 * Finds the parts of a declaration that cannot travel. The compiler refuses most of them, but Node runs TypeScript without checking
 * it, and a layout silently leaves out a field that it does not know.
 */
import {
  type Declaration,
  type Declared,
  type Field,
  type Fields,
  fieldsOf,
  isField,
  isQuestion,
  type Question,
} from '#native/lanes/fields.ts';
import { oncePer } from '#proto/once-per.ts';

export type DeclarationFault = {
  /** The message, or one of its fields: `greet.answer.text`. */
  readonly where: string;
  /** The rest of a sentence whose subject is `where`. */
  readonly text: string;
};

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Whether a value that should be an address or a service key has a declaration. */
export const hasMessages = (to: { readonly declaration: object } | undefined): boolean =>
  isObject(to?.declaration);

/** Zod and its kin carry this mark of Standard Schema. Reading one of their methods would make the declaration impossible to clone. */
const isSchema = (value: object): boolean => '~standard' in value;

/** Says what was written in place of a field, and what to write. */
const misfitOf = (value: unknown): string => {
  const remedy = 'use a field such as `str`';
  if (Array.isArray(value)) return 'an array: write `list(field)`';
  if (typeof value === 'function') return `a function: ${remedy}, or call it, as in \`bytes(32)\``;
  if (!isObject(value)) return `${typeof value === 'string' ? 'a text' : String(value)}: ${remedy}`;
  if (isSchema(value)) return `a schema, which only \`config\` takes: ${remedy}`;
  return 'a plain object: write `struct({ ... })`';
};

/** Returns the first fault of a field or of those within it. */
const faultOf = (field: Field<unknown>, isNested: boolean): string | undefined => {
  if (!isField(field)) {
    const harm = isNested
      ? 'has a part that is no field, so sending it throws. That part'
      : 'is no field, so its value never arrives. It';
    return `${harm} is ${misfitOf(field)}`;
  }
  const { code, size, values = [], item, fields, of } = field;
  switch (code) {
    case 'shared':
      return isNested
        ? 'has `shared` within another field, so sending it throws: use `blob` there'
        : undefined;
    case 'bytes':
      return Number(size) >= 0 ? undefined : 'has `bytes` without a size: write `bytes(32)`';
    case 'oneOf':
      return values.some(Array.isArray)
        ? 'has an array in `oneOf`: write `oneOf(...words)`'
        : undefined;
    case 'address':
      return hasMessages(of) ? undefined : 'has `addressOf` without an address';
    case 'list':
    case 'optional':
      return faultOf(item!, true);
    default:
      return Object.values(fields ?? {})
        .map((one) => faultOf(one, true))
        .find((text) => text !== undefined);
  }
};

const inFields = (where: string, fields: Fields): readonly DeclarationFault[] => {
  if (!isObject(fields) || isField(fields) || isSchema(fields))
    return [{ where, text: 'is no object of fields, such as `{ name: str }` or `{}`' }];
  return Object.entries(fields).flatMap(([name, field]) => {
    const text = faultOf(field, false);
    return text === undefined ? [] : { where: `${where}.${name}`, text };
  });
};

const inMessage = (kind: string, declared: Declared): readonly DeclarationFault[] => {
  if (!isObject(declared)) return inFields(kind, declared);
  // `question({}, str)` looks like a plain message with the fields `ask` and `answer`.
  const hasBareAnswer = 'ask' in declared && 'answer' in declared && !isField(declared.ask);
  if (!isQuestion(declared) && !hasBareAnswer) return inFields(kind, fieldsOf(declared));
  const { ask, answer } = declared as Question<Fields, Fields>;
  return [...inFields(kind, ask), ...inFields(`${kind}.answer`, answer)];
};

export const declarationFaults = oncePer((declaration: Declaration): readonly DeclarationFault[] =>
  Object.entries(declaration).flatMap(([kind, declared]) => inMessage(kind, declared)),
);
