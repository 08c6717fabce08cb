/** A release whose notes have another, optional field in front. */
import { optional, str, u32 } from '#runtime/library.ts';
import { actorOf, protocolWith } from './session.ts';

export default actorOf(protocolWith({ note: { text: optional(str), n: u32 } }));
