/** Finished flows for tests of the habits of hosts, as a batch has them. */
import {
  bytesOf,
  CLOSE_REASONS,
  type CloseReason,
  F,
  FEATURE_COUNT,
  FLOW,
  HANDSHAKES,
  recordsOf,
} from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';

export type Flow = {
  readonly atS: number;
  readonly from?: string;
  readonly to: string;
  readonly port?: number;
  readonly up?: number;
  readonly down?: number;
  readonly marks?: number;
  readonly closed?: CloseReason;
  /** Bits of CLUE. */
  readonly clues?: number;
  /** Bits of DOUBT. */
  readonly doubts?: number;
  /** Bits of CONTEXT. */
  readonly context?: number;
  /** Pauses that the called side ended, and segments with payload of the caller. */
  readonly wakes?: number;
  readonly segments?: number;
  /** Packets in each direction. */
  readonly packets?: number;
  /** The domain of a question to a name server, as a number; it does not exist. */
  readonly lostDomain?: number;
  /** A question for a new name of so many characters, below a domain that exists. */
  readonly name?: { readonly domain: number; readonly bytes: number };
  /** The hash of the requested HTTP path. */
  readonly path?: number;
  /** A later part of a long conversation. */
  readonly isLater?: boolean;
};

/** Not a full minute: such times are those of tables without seconds. */
export const BEGAN_S = 1_767_600_000.123;
const ME = '10.0.0.20';
export const MASTER = '203.0.113.9';

export const batchOf = (flows: readonly Flow[]) => {
  const columns = new Uint8Array(flows.length * FLOW.size);
  const vectors = new Float32Array(flows.length * FEATURE_COUNT);
  const view = recordsOf(columns);
  const { set, address } = FLOW;
  flows.forEach(
    (
      {
        atS,
        from = ME,
        to,
        port = 443,
        up = 500,
        down = 200,
        marks = 0,
        closed = 'fin',
        clues = 0,
        doubts = 0,
        context = 0,
        wakes = 0,
        segments = 9,
        packets = 5,
        lostDomain,
        name,
        path = 0,
        isLater = false,
      },
      row,
    ) => {
      set.clues(view, row, clues);
      set.doubts(view, row, doubts);
      set.context(view, row, context);
      set.wakes(view, row, wakes);
      set.domainHead(view, row, path);
      if (lostDomain !== undefined) {
        set.questions(view, row, 1);
        set.noSuchNames(view, row, 1);
        set.domainHead(view, row, lostDomain);
      }
      if (name !== undefined) {
        set.questions(view, row, 1);
        set.domainHead(view, row, name.domain);
        set.nameBytes(view, row, name.bytes);
        set.nameHash(view, row, row);
      }
      address.source(view, row).set(parseIp(from)!);
      address.destination(view, row).set(parseIp(to)!);
      set.firstUs(view, row, (BEGAN_S + atS) * 1e6);
      set.lastUs(view, row, (BEGAN_S + atS + 0.2) * 1e6);
      set.destinationPort(view, row, port);
      set.protocol(view, row, 6);
      set.packets(view, row, 2 * packets);
      set.forwardPackets(view, row, packets);
      set.handshake(view, row, HANDSHAKES.indexOf('complete'));
      set.marks(view, row, marks);
      set.closeReason(view, row, CLOSE_REASONS.indexOf(closed));
      vectors[row * FEATURE_COUNT + F.totlen_fwd_pkts] = up;
      vectors[row * FEATURE_COUNT + F.totlen_bwd_pkts] = down;
      vectors[row * FEATURE_COUNT + F.syn_flag_cnt] = isLater ? 0 : 2;
      vectors[row * FEATURE_COUNT + F.fwd_act_data_pkts] = segments;
    },
  );
  return { flows: flows.length, columns, vectors: bytesOf(vectors) };
};

/** Of one host at one address outside, as regular as malware is. */
export const calls = (count: number, everyS: number, over: Partial<Flow> = {}, fromS = 0): Flow[] =>
  Array.from({ length: count }, (_, i) => ({ atS: fromS + i * everyS, to: MASTER, ...over }));
