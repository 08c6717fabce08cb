/**
 * What earlier and concurrent traffic shows about the two ends of a flow, as bits next to those of CLUE and DOUBT. Flow tables and
 * routers provide none of it.
 */
import { FLOW } from './flow-batch.ts';

export const CONTEXT = {
  /** The initiator runs a browser, so it is a workstation, whose programs reach their servers by name. */
  person: 0x01,
  /** The latest name that resolved to the responder belongs to a vendor whose software calls home periodically. */
  maker: 0x02,
  /** That name is very cheap to register, or looks randomly generated. */
  cheap: 0x04,
  /** That name was resolved right after several names that do not exist. */
  searched: 0x08,
  /** The responder is a sinkhole, which malware researchers run in place of a command-and-control server. */
  sinkhole: 0x10,
  /** Several machines are behind the address of the initiator. */
  shared: 0x20,
  /** The initiator is a proxy or load balancer of the local network, which forwards the requests of those machines. */
  proxy: 0x40,
  /** The flow comes from a log, which records only finished connections. Open ones between the same hosts are unknown. */
  logged: 0x80,
  /** The exporter reports no TCP flags, so the flags in the vector are inferred from packet sizes. In a table, only the handshake is. */
  presumedFlags: 0x100,
  /** The exporter reported the flow minutes after its end, and has not yet reported open connections between its hosts. */
  toldLate: 0x200,
  /** The initiator sent each request at once and got a response late or never, so the responder caused the delay. */
  waited: 0x400,
  /** The initiator sent each request at once, and one of them after the connection had been idle, as connection pools do. */
  reused: 0x800,
  /** The initiator kept the responder waiting: it left a request unfinished, added to it after a pause, or closed its window. */
  stalled: 0x1000,
  /** The responder closed the connection first, and the initiator had sent nothing since the last response. */
  dismissed: 0x2000,
  /** The connection's start was not seen, and its first segment went from a lower port to an ephemeral one, as a server's do. */
  backwards: 0x4000,
  /** An outage would explain the flow: the responder ended it at once without a response, its last response was a prompt failure, its client's server is down or has fallen silent in a long conversation, or only the headers of an upload arrived. Also set if the sensor has missed a part of the flow, or if its stall may be heartbeats. */
  outage: 0x8000,
} as const;

export const hasPresumedFlags = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & CONTEXT.presumedFlags) !== 0;

/** Whether the log or exporter of this flow leaves out connections that are still open. */
export const hidesOpenConnections = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & (CONTEXT.logged | CONTEXT.toldLate)) !== 0;

export const hasWaited = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & CONTEXT.waited) !== 0;

export const mayBeOutage = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & CONTEXT.outage) !== 0;

export const isOfLog = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & CONTEXT.logged) !== 0;
