/** A window counts a flow record at one moment, so its times do not span the packets of its flows. */

/** By kind of source, the moment at which a record counts. A topic may have records of both kinds. Other sources have exact times. */
export const COUNTED_AT: ReadonlyMap<string, 'start' | 'end' | 'either'> = new Map([
  ['flows', 'start'],
  ['postgres', 'start'],
  ['netflow', 'end'],
  ['zeek', 'end'],
  ['eve', 'end'],
  ['kafka', 'either'],
]);
