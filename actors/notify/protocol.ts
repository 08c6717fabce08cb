/** The actor that sends notifications. It reads the bus, and receives no messages. */
import { address } from '#runtime/actor.ts';

export const notify = address('notify', {});
