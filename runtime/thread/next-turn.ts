/** Work for the next turn of the event loop. */

/** Returns a function that asks for `work`. However often it is called before that turn, the work is done once. */
export const onceNextTurn = (work: () => void): (() => void) => {
  let isAsked = false;
  const turn = (): void => {
    isAsked = false;
    work();
  };
  return () => {
    if (!isAsked) setImmediate(turn);
    isAsked = true;
  };
};
