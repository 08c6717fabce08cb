/** The DNS queries within one flow. */
import { DOMAIN_LETTERS, FLOW } from '#proto/flow-batch.ts';

export type Asks = {
  /** The first characters of the most queried registered domain. */
  readonly domain: string;
  readonly questions: number;
  /** The total length of the subdomain parts of the names that differ from the previous name. */
  readonly nameBytes: number;
  readonly nameHash: number;
  /** The numbers of queries for rare record types, and of NXDOMAIN responses. */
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
