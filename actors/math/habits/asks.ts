/** The DNS queries within one flow. */
import { DOMAIN_LETTERS, FLOW } from '#proto/flow-batch.ts';

export type Asks = {
  /** The first letters of the registered domain below which most was asked. */
  readonly domain: string;
  readonly questions: number;
  /** Of names that differ from the one before, the part below the domain. */
  readonly nameBytes: number;
  readonly nameHash: number;
  /** Questions of types that clients seldom need, and answers that there is no such name. */
  readonly unusual: number;
  readonly failed: number;
};

const { get } = FLOW;
const BASE = DOMAIN_LETTERS.length + 1;
const LETTERS_EACH = 6;

const unpacked = (number: number): string => {
  let text = '';
  for (let rest = number, i = 0; i < LETTERS_EACH; i += 1, rest = Math.floor(rest / BASE)) {
    text = (DOMAIN_LETTERS[(rest % BASE) - 1] ?? '') + text;
  }
  return text;
};

export const asksOf = (view: DataView, row: number): Asks | undefined => {
  const questions = get.questions(view, row);
  if (questions === 0) return undefined;
  return {
    domain: unpacked(get.domainHead(view, row)) + unpacked(get.domainTail(view, row)),
    ...{ questions, nameBytes: get.nameBytes(view, row), nameHash: get.nameHash(view, row) },
    ...{ unusual: get.unusualQuestions(view, row), failed: get.noSuchNames(view, row) },
  };
};
