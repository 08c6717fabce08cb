/**
 * An isolation forest (Liu, Ting and Zhou, ICDM 2008): random cuts isolate rare and different points sooner than common ones. The
 * original gives a point far outside its sample the path of the outermost point inside, and never cuts a feature that was constant,
 * which is where new behaviour shows. So, as in random cut forests (Guha, Mishra, Roy and Schrijvers, ICML 2016), a feature is cut
 * in proportion to its range, and a path is as long as it would be if the point had been in the sample.
 */
import { type Point, TRAITS } from './conduct.ts';
import { draw, type Lots } from './lots.ts';

/** The size of the paper's subsamples; a tree ends at the depth of a balanced one. */
export const SUBSAMPLE = 256;
const DEPTH_MAX = Math.log2(SUBSAMPLE);
/** Fewer than the paper's hundred, since an expected path varies less than a drawn one. */
const TREES = 32;
const T = TRAITS.length;

type Node = {
  /** The bounding box of the node's points, and the sum of its side lengths. */
  readonly low: readonly number[];
  readonly high: readonly number[];
  readonly extent: number;
  /** For a leaf, the expected number of further cuts that would isolate one of its points. */
  readonly rest: number;
  readonly cut: Cut | undefined;
};
type Cut = {
  readonly trait: number;
  readonly at: number;
  readonly below: Node;
  readonly above: Node;
};

export type Trees = readonly Node[];

/** The mean path length among n points, which the paper calls c(n). */
const meanPath = (n: number): number =>
  n <= 2 ? Math.max(0, n - 1) : 2 * (Math.log(n - 1) + 0.5772156649) - (2 * (n - 1)) / n;

/** Partitions the points at the cut, and returns the index of the first point above it. */
const part = (deck: Point[], from: number, to: number, trait: number, at: number): number => {
  let middle = from;
  for (let i = from; i < to; i += 1) {
    const point = deck[i]!;
    if (point[trait]! > at) continue;
    deck[i] = deck[middle]!;
    deck[middle] = point;
    middle += 1;
  }
  return middle;
};

const growNode = (deck: Point[], from: number, to: number, depth: number, lots: Lots): Node => {
  const low = new Array<number>(T);
  const high = new Array<number>(T);
  let extent = 0;
  for (let i = 0; i < T; i += 1) {
    let least = deck[from]![i]!;
    let most = least;
    for (let k = from + 1; k < to; k += 1) {
      const value = deck[k]![i]!;
      if (value < least) least = value;
      if (value > most) most = value;
    }
    low[i] = least;
    high[i] = most;
    extent += most - least;
  }
  let along = draw(lots) * extent;
  let trait = 0;
  for (; trait < T - 1 && along >= high[trait]! - low[trait]!; trait += 1) {
    along -= high[trait]! - low[trait]!;
  }
  const at = low[trait]! + along;
  // Points that are all alike stay on one side.
  const middle = depth === DEPTH_MAX ? to : part(deck, from, to, trait, at);
  if (middle === to) return { low, high, extent, rest: meanPath(to - from), cut: undefined };
  const below = growNode(deck, from, middle, depth + 1, lots);
  const above = growNode(deck, middle, to, depth + 1, lots);
  return { low, high, extent, rest: 0, cut: { trait, at, below, above } };
};

/** Needs at least SUBSAMPLE points. The same points and seed give the same trees. */
export const growTrees = (points: readonly Point[], seed: number): Trees => {
  const lots = { state: seed };
  const deck = [...points];
  return Array.from({ length: TREES }, () => {
    for (let i = 0; i < SUBSAMPLE; i += 1) {
      const other = i + Math.floor(draw(lots) * (deck.length - i));
      const drawn = deck[other]!;
      deck[other] = deck[i]!;
      deck[i] = drawn;
    }
    return growNode(deck, 0, SUBSAMPLE, 0, lots);
  });
};

const beyond = (value: number, low: number, high: number): number => {
  if (value > high) return value - high;
  return value < low ? low - value : 0;
};

/** The expected number of cuts that isolate the point. `blame` accumulates how much each trait shortened the path. */
const pathIn = (root: Node, point: Point, blame?: Float64Array): number => {
  let length = 0;
  // The probability that no cut has separated the point from the box so far.
  let together = 1;
  for (let node = root, depth = 0; ; depth += 1) {
    let outside = 0;
    const { low, high, cut } = node;
    for (let i = 0; i < T; i += 1) outside += beyond(point[i]!, low[i]!, high[i]!);
    const parted = outside === 0 ? 0 : (together * outside) / (outside + node.extent);
    for (let i = 0; blame !== undefined && parted > 0 && i < T; i += 1) {
      blame[i]! +=
        (parted * (DEPTH_MAX + 1 - depth) * beyond(point[i]!, low[i]!, high[i]!)) / outside;
    }
    if (cut === undefined) return length + parted + (together - parted) * node.rest;
    length += together;
    together -= parted;
    node = point[cut.trait]! <= cut.at ? cut.below : cut.above;
  }
};

const scoreOf = (path: number): number => 2 ** (-path / meanPath(SUBSAMPLE));

/** Most points are normal, so scoring stops early if the first few trees give a score below COMMON_BELOW. */
const FIRST_TREES = 4;
const COMMON_BELOW = 0.55;

/** The score, 0..1: about 0.5 or less for a normal point, and close to 1 for a point that the first cut isolates. */
export const isolationOf = (trees: Trees, point: Point): number => {
  let sum = 0;
  for (let i = 0; i < trees.length; i += 1) {
    if (i === FIRST_TREES && scoreOf(sum / i) < COMMON_BELOW) return scoreOf(sum / i);
    sum += pathIn(trees[i]!, point);
  }
  return scoreOf(sum / trees.length);
};

/** By trait, its share 0..1 in isolating the point. */
export const blameOf = (trees: Trees, point: Point): readonly number[] => {
  const blame = new Float64Array(T);
  for (const tree of trees) pathIn(tree, point, blame);
  const total = blame.reduce((sum, one) => sum + one, 0);
  return Array.from(blame, (one) => (total === 0 ? 0 : one / total));
};
