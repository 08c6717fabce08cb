/** Flattens the supervision tree into rows, with each node below its supervisor. */

export type Node = {
  readonly name: string;
  readonly path: string;
  readonly kind: 'supervisor' | 'actor';
  readonly children?: readonly Node[] | undefined;
};

export type Line<N extends Node> = { readonly node: N; readonly depth: number };

/** Lists each supervisor before its children, and omits the root. */
export const linesOf = <N extends Node>(root: N, depth = 0): readonly Line<N>[] =>
  (root.children ?? []).flatMap((child) => [
    { node: child as N, depth },
    ...linesOf(child as N, depth + 1),
  ]);
