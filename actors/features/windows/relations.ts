/**
 * The relations between hosts: the tables that exempt cameras, monitors and the clients of a service that is down. They take up to
 * an hour to learn, so a sensor with a live source keeps them across its restarts.
 */
import { type Acquaintances, forgetAcquaintances, resumeAcquaintances } from './acquaintances.ts';
import { bridgeRoutines, forgetRoutines, type Routines, resumeRoutines } from './routines.ts';

export type Known = {
  readonly acquaintances: Acquaintances;
  readonly services: Acquaintances;
  readonly ownServices: Acquaintances;
  readonly ownCalls: Acquaintances;
  readonly lostNames: Acquaintances;
  /** These two are not saved, because their entries last only a minute or two, or are learnt again at once. */
  readonly searches: Acquaintances;
  readonly counterparts: Acquaintances;
  readonly routines: Routines;
  readonly second: number;
};

export type Relations = {
  /** Capture times of the first and the newest traffic of the epoch that they come from, s. */
  readonly firstSecond: number;
  readonly lastSecond: number;
  /** The tables, one after the other. They hold hashes, and no addresses or names. */
  readonly words: Uint32Array;
};

/** A source of flows resumes a little before its newest one, because flows are not quite in order. */
const OVERLAP_MAX_S = 60;
/** After a longer pause, addresses may belong to other machines. */
const PAUSE_MAX_S = 86_400;

const acquaintancesOf = ({
  acquaintances,
  services,
  lostNames,
  ownServices,
  ownCalls,
  searches,
  counterparts,
}: Known) =>
  [acquaintances, services, lostNames, ownServices, ownCalls, searches, counterparts] as const;

/** The tables in the order in which they are saved. Older files lack the last one or two. */
const tablesOf = ({
  acquaintances,
  services,
  lostNames,
  routines,
  ownServices,
  ownCalls,
}: Known): readonly Uint32Array[] =>
  [acquaintances, services, lostNames, routines, ownServices, ownCalls].map(({ words }) => words);

const lengthOf = (tables: readonly Uint32Array[]): number =>
  tables.reduce((sum, { length }) => sum + length, 0);

export const relationsOf = (windows: Known, firstSecond: number): Relations => {
  const tables = tablesOf(windows);
  const words = new Uint32Array(lengthOf(tables));
  let at = 0;
  for (const table of tables) {
    words.set(table, at);
    at += table.length;
  }
  return { firstSecond, lastSecond: windows.second, words };
};

/**
 * Restores the relations for traffic that begins at `second`, as if the sensor had not been down. They are not restored for traffic
 * from another time, or for a replay of the same traffic.
 */
export const resumeRelations = (windows: Known, relations: Relations, second: number): void => {
  const { firstSecond, lastSecond, words } = relations;
  const pauseS = second - lastSecond;
  const tables = tablesOf(windows);
  if (second <= firstSecond || pauseS < -OVERLAP_MAX_S || pauseS > PAUSE_MAX_S) return;
  const lengths = [tables, tables.slice(0, -1), tables.slice(0, -2)].map(lengthOf);
  if (!lengths.includes(words.length)) return;
  let at = 0;
  for (const table of tables) {
    table.set(words.subarray(at, at + table.length));
    at += table.length;
  }
  for (const table of acquaintancesOf(windows)) resumeAcquaintances(table, Math.max(0, pauseS));
  resumeRoutines(windows.routines, lastSecond, second);
};

/** The sensor saw nothing until `second`. As with a restart, that time does not count towards the age of the relations. */
export const bridgeRelations = (windows: Known, second: number, keepsRoutines: boolean): void => {
  const pauseS = second - windows.second - 1;
  if (pauseS > PAUSE_MAX_S) return;
  for (const table of acquaintancesOf(windows)) resumeAcquaintances(table, pauseS);
  if (keepsRoutines) bridgeRoutines(windows.routines, windows.second, second);
};

export const forgetRelations = (windows: Known): void => {
  for (const table of acquaintancesOf(windows)) forgetAcquaintances(table);
  forgetRoutines(windows.routines);
};

/** The clock was set back to `second`. The network is still the same, so the relations keep their age. */
export const moveRelations = (windows: Known, second: number): void => {
  for (const table of acquaintancesOf(windows)) resumeAcquaintances(table, second - windows.second);
  resumeRoutines(windows.routines, windows.second, second);
};

/**
 * The time went back to `second` in what may be another capture. After a step of up to a day it is more likely that a clock was set, so the
 * logins and the calls within a site are kept. Otherwise a client with an outdated password would be dropped.
 */
export const keepOnlyCalls = (windows: Known, second: number): void => {
  const stepS = second - windows.second;
  for (const table of acquaintancesOf(windows)) {
    if (table === windows.ownCalls && -stepS <= PAUSE_MAX_S) resumeAcquaintances(table, stepS);
    else forgetAcquaintances(table);
  }
  forgetRoutines(windows.routines);
};
