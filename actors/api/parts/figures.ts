/** Parses the actors' metrics from Prometheus text. No actor is queried, so a busy one causes no delay. */

const LINE = /^cybermesh_([a-z]+)_(\w+?)(?:_total)?\{actor="([^"]+)"\} (\S+)$/gm;

/** Counters and gauges by actor path. */
export type Figures = ReadonlyMap<string, ActorFigures>;
export type ActorFigures = {
  /** Its folder under actors/. */
  readonly actor: string;
  readonly values: ReadonlyMap<string, number>;
};

export const figuresIn = (text: string): Figures => {
  const found = new Map<string, { actor: string; values: Map<string, number> }>();
  for (const [, actor = '', name = '', path = '', value] of text.matchAll(LINE)) {
    if (actor === 'actor') continue; // These are the runtime's own metrics for each actor.
    const one = found.get(path) ?? { actor, values: new Map() };
    one.values.set(name, Number(value));
    found.set(path, one);
  }
  return found;
};
