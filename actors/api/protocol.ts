/** The API accepts no messages from other actors. Its requests arrive over HTTP. */
import { address } from '#runtime/actor.ts';

export const api = address('api', {});
