/** Represents the program of another node, which is not an actor: its tells and requests arrive here from this sender. */
import { address, type Core, defineActor } from '../actor.ts';

const core: Core<object, null, never> = { init: () => null, step: () => {} };

export default defineActor({ self: address('program', {}), core, sends: [] });
