/**
 * What earlier and concurrent traffic shows about the two ends of a flow, as bits next to those of CLUE and DOUBT. Flow tables and
 * routers provide none of it.
 */
import { FLOW } from './flow-batch.ts';

export const CONTEXT = {
  /** The initiator has a browser: somebody sits there, whose programs have names for their servers. */
  person: 0x01,
  /** The newest name that has led there belongs to a maker whose programs call home by the clock. */
  maker: 0x02,
  /** ... or costs next to nothing, or was drawn by lot. */
  cheap: 0x04,
  /** ... or was found right after several others that do not exist. */
  searched: 0x08,
  /** The responder is a sinkhole: those who hunt malware stand there in place of its master. */
  sinkhole: 0x10,
  /** Several machines are behind the address of the initiator. */
  shared: 0x20,
  /** ... and it is a proxy or a balancer of the own network, which passes on their requests. */
  proxy: 0x40,
  /** It comes from a log, which tells a connection when it is over: what else is open between its ends is not known. */
  logged: 0x80,
  /** Its exporter tells no flags of TCP: those of its vector follow from the sizes of its packets. */
  presumedFlags: 0x100,
  /** Its exporter has told it minutes after its end, and has not told yet what is still open between its ends. */
  toldLate: 0x200,
  /** The initiator sent each request at once, and got a response late or never: it waited for the responder, and not the other way round. */
  waited: 0x400,
  /** The initiator sent each request at once, and one of them after the connection had been idle, as connection pools do. */
  reused: 0x800,
  /** The initiator kept the responder waiting: it left a request unfinished, added to it after a pause, or closed its window. */
  stalled: 0x1000,
} as const;

export const hasPresumedFlags = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & CONTEXT.presumedFlags) !== 0;

/** Whoever tells of it says nothing of connections that are open. */
export const hidesOpenConnections = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & (CONTEXT.logged | CONTEXT.toldLate)) !== 0;

export const hasWaited = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & CONTEXT.waited) !== 0;

export const isOfLog = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & CONTEXT.logged) !== 0;
