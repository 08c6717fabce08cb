/** An actor's position in its system, which is passed to its `init`. */
export type OwnPlace = {
  /** The names of its groups and its own, joined by dots: `scoring.scorer-2`. */
  readonly path: string;
  /** The actor's number in its pool, counted from 1, and the size of the pool. Undefined outside pools. */
  readonly pool?: { readonly member: number; readonly size: number };
};

type Placeable = {
  readonly place?: OwnPlace | undefined;
  readonly core: { readonly init: (config: never, place?: OwnPlace) => unknown };
};

/** Returns a copy of the actor whose `init` always receives `place`. */
export const placed = <A extends Placeable>(actor: A, place: OwnPlace | undefined): A => {
  const init = (config: never): unknown => actor.core.init(config, place);
  return { ...actor, place, core: Object.create(actor.core, { init: { value: init } }) };
};
