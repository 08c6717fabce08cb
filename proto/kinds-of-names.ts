/** Converts the classification of a domain name (bits of QUESTION) to bits for the flows to its addresses. */
import { CONTEXT } from './context.ts';
import { DOUBT } from './doubts.ts';
import { QUESTION } from './flow-batch.ts';

export const doubtsOfName = (question: number): number =>
  ((question & QUESTION.anybodys) !== 0 ? DOUBT.anybodys : 0) |
  ((question & QUESTION.dropPlace) !== 0 ? DOUBT.dropPlace : 0) |
  ((question & QUESTION.mine) !== 0 ? DOUBT.mine : 0);

export const contextOfName = (question: number): number =>
  ((question & QUESTION.maker) !== 0 ? CONTEXT.maker : 0) |
  ((question & QUESTION.cheap) !== 0 ? CONTEXT.cheap : 0) |
  ((question & QUESTION.sinkhole) !== 0 ? CONTEXT.sinkhole : 0);
