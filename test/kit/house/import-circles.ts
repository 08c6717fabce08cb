/** Finds import cycles. No file in a cycle can be read, tested or moved without all the others. */
import { resolveImport, type Source } from './rules.ts';
import { importsOf } from './source-scan.ts';

type Graph = ReadonlyMap<string, readonly string[]>;

/** Type imports count too, because such a cycle is just as hard to read. */
const graphOf = (sources: readonly Source[]): Graph => {
  const files = new Set(sources.map((source) => source.path));
  return new Map(
    sources.map((source) => {
      const targets = importsOf(source.text).map((one) =>
        resolveImport(source.path, one.specifier),
      );
      return [source.path, targets.filter((t) => t !== undefined && files.has(t)) as string[]];
    }),
  );
};

/** Groups of files of which each reaches every other one by imports (Tarjan's strongly connected components). */
export const importCircles = (sources: readonly Source[]): string[][] => {
  const graph = graphOf(sources);
  const order = new Map<string, number>();
  const lowest = new Map<string, number>();
  const path: string[] = [];
  const onPath = new Set<string>();
  const circles: string[][] = [];
  const visit = (file: string): void => {
    order.set(file, order.size);
    lowest.set(file, order.get(file)!);
    path.push(file);
    onPath.add(file);
    for (const target of graph.get(file)!) {
      if (!order.has(target)) visit(target);
      else if (!onPath.has(target)) continue;
      lowest.set(file, Math.min(lowest.get(file)!, lowest.get(target)!));
    }
    if (lowest.get(file) !== order.get(file)) return;
    const circle = path.splice(path.indexOf(file));
    for (const member of circle) onPath.delete(member);
    if (circle.length > 1) circles.push(circle.sort());
  };
  for (const file of graph.keys()) if (!order.has(file)) visit(file);
  return circles;
};
