/**
 * Distributes exceptions over several NetworkPolicy objects. Objects that select the same pods add up: what one of
 * them allows is allowed. So each address is handled by exactly one object, that of the smallest block that contains
 * it, and every larger block excepts that block as a whole. Pure.
 */
import type { Family } from '../firewall-rules.ts';
import { everything, type Network, type Piece, sizeOf } from './pieces.ts';

export type Shard = {
  readonly block: Network;
  readonly pieces: readonly Piece[];
  /** Smaller blocks inside this one that have objects of their own. */
  readonly carved: readonly Network[];
};

type Inline = Omit<Shard, 'block'> & { readonly weight: number };

/** The number of entries that a piece needs in its object: its exception, and the port ranges that stay open to it. */
export const weightOf = ({ ports }: Pick<Piece, 'ports'>): number =>
  ports === undefined ? 1 : 5 + ports.TCP.length + ports.UDP.length + ports.SCTP.length;

export const weightOfAll = (pieces: readonly Piece[]): number =>
  pieces.reduce((sum, piece) => sum + weightOf(piece), 0);

/**
 * Returns inner blocks before the blocks that contain them, and the whole address space last. `pieces` must be sorted. Only when the
 * two halves of a block together exceed `weightMax` does the heavier half get its own shard. So there are at most 2 * weight /
 * weightMax + 1 shards, however the addresses are distributed.
 */
export const shardsOf = (
  family: Family,
  pieces: readonly Piece[],
  weightMax: number,
): readonly Shard[] => {
  const done: Shard[] = [];
  const pack = (block: Network, within: readonly Piece[]): Inline => {
    const weight = weightOfAll(within);
    if (weight <= weightMax || within.length === 1) return { pieces: within, carved: [], weight };
    const prefix = block.prefix + 1;
    const upper = block.low + sizeOf({ family, prefix });
    const cut = within.findIndex((piece) => piece.low >= upper);
    const at = cut < 0 ? within.length : cut;
    const halves = [
      { family, low: block.low, prefix },
      { family, low: upper, prefix },
    ] as const;
    const inline = [pack(halves[0], within.slice(0, at)), pack(halves[1], within.slice(at))];
    while (inline[0]!.weight + inline[1]!.weight > weightMax) {
      const k = inline[0]!.weight >= inline[1]!.weight ? 0 : 1;
      // A half with a single exception would not become smaller.
      if (inline[k]!.weight <= 1) break;
      const { weight: _, ...rest } = inline[k]!;
      done.push({ block: halves[k], ...rest });
      inline[k] = { pieces: [], carved: [halves[k]], weight: 1 };
    }
    const [left, right] = inline as [Inline, Inline];
    return {
      pieces: [...left.pieces, ...right.pieces],
      carved: [...left.carved, ...right.carved],
      weight: left.weight + right.weight,
    };
  };
  const block = everything(family);
  const { weight: _, ...rest } = pack(block, pieces);
  return [...done, { block, ...rest }];
};

/** Like `shardsOf`, but uses no other blocks than `blocks`, however heavy they become. A block without pieces gets no shard. */
export const shardsAmong = (
  family: Family,
  pieces: readonly Piece[],
  blocks: readonly Network[],
): readonly Shard[] => {
  const done: Shard[] = [];
  let left: Omit<Shard, 'block'> = { pieces, carved: [] };
  const own = blocks.filter((block) => block.family === family);
  for (const block of own.sort((a, b) => b.prefix - a.prefix)) {
    const end = block.low + sizeOf(block);
    const isInside = ({ low, prefix }: Network): boolean =>
      prefix >= block.prefix && low >= block.low && low < end;
    if (!left.pieces.some(isInside)) continue;
    done.push({
      block,
      pieces: left.pieces.filter(isInside),
      carved: left.carved.filter(isInside),
    });
    left = {
      pieces: left.pieces.filter((one) => !isInside(one)),
      carved: [...left.carved.filter((one) => !isInside(one)), block],
    };
  }
  return [...done, { block: everything(family), ...left }];
};
