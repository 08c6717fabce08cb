/**
 * Cuts overlapping networks into ranges that do not overlap. An interval set of the kernel accepts nothing else: it
 * would refuse a host inside a network, or merge the two and lose one of their end times. Pure.
 */

/** The addresses low..high combined with the ports from..to, both inclusive, valid until `expiresMs` (Unix ms). */
export type Box = {
  readonly low: bigint;
  readonly high: bigint;
  readonly from: number;
  readonly to: number;
  readonly expiresMs: number;
};

type Ports = Pick<Box, 'from' | 'to' | 'expiresMs'>;

/**
 * Returns disjoint boxes that cover exactly what `boxes` cover, sorted by address, then port. Each piece gets the latest expiry of
 * the boxes that cover it, and adjacent pieces with the same expiry are merged. Because only the latest expiry counts, the remaining
 * pieces do not change when a box expires.
 */
export const disjoint = (boxes: readonly Box[]): Box[] => {
  const starts = [...boxes].sort((a, b) => order(a.low, b.low));
  const edges = edgesOf(boxes);
  const done: Box[] = [];
  let open: Box[] = [];
  let running: { readonly low: bigint; high: bigint; readonly ports: readonly Ports[] } | undefined;
  const close = (): void => {
    if (running === undefined) return;
    const { low, high } = running;
    for (const ports of running.ports) done.push({ low, high, ...ports });
    running = undefined;
  };
  let next = 0;
  for (let k = 0; k + 1 < edges.length; k++) {
    const low = edges[k]!;
    const high = edges[k + 1]! - 1n;
    open = open.filter((box) => box.high >= low);
    while (next < starts.length && starts[next]!.low <= low) open.push(starts[next++]!);
    if (open.length === 0) {
      close();
      continue;
    }
    const ports = disjointPorts(open);
    if (running !== undefined && running.high + 1n === low && samePorts(running.ports, ports)) {
      running.high = high;
    } else {
      close();
      running = { low, high, ports };
    }
  }
  close();
  return done;
};

export const order = (a: bigint, b: bigint): number => {
  if (a === b) return 0;
  return a < b ? -1 : 1;
};

/** The addresses at which the set of covering boxes may change, in ascending order and without duplicates. */
const edgesOf = (boxes: readonly Box[]): bigint[] => {
  const edges = new Set<bigint>();
  for (const { low, high } of boxes) {
    edges.add(low);
    edges.add(high + 1n);
  }
  return [...edges].sort(order);
};

const disjointPorts = (open: readonly Ports[]): Ports[] => {
  if (open.length === 1) {
    const { from, to, expiresMs } = open[0]!;
    return [{ from, to, expiresMs }];
  }
  const edges = [...new Set(open.flatMap(({ from, to }) => [from, to + 1]))].sort((a, b) => a - b);
  const pieces: { from: number; to: number; expiresMs: number }[] = [];
  for (let k = 0; k + 1 < edges.length; k++) {
    const from = edges[k]!;
    const to = edges[k + 1]! - 1;
    let expiresMs = -1;
    for (const one of open) {
      if (one.from <= from && one.to >= to && one.expiresMs > expiresMs) expiresMs = one.expiresMs;
    }
    if (expiresMs < 0) continue;
    const last = pieces.at(-1);
    if (last !== undefined && last.to + 1 === from && last.expiresMs === expiresMs) last.to = to;
    else pieces.push({ from, to, expiresMs });
  }
  return pieces;
};

const samePorts = (a: readonly Ports[], b: readonly Ports[]): boolean =>
  a.length === b.length &&
  a.every((one, k) => {
    const other = b[k]!;
    return one.from === other.from && one.to === other.to && one.expiresMs === other.expiresMs;
  });
