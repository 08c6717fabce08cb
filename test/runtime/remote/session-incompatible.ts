/** A release whose notes no other one can write. */
import { str } from '#runtime/library.ts';
import { actorOf, protocolWith } from './session.ts';

export default actorOf(protocolWith({ note: { n: str } }));
