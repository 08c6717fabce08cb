/** What the long polls of the bus and of the chain have in common. */

/** A poll that has no room to wait is answered after this pause. Its reader asks again at once, which would be a busy loop. */
export const CROWDED_MS = 100;
