/** Extracts the networks of the first two addresses in a DNS answer (RFC 1035, 4.1.3). */
import { PACKET, QUESTION } from '#proto/flow-batch.ts';
import { CUT_OFF, networkAtV4, networkAtV6 } from '#proto/named-networks.ts';

const { offset: P } = PACKET;

const HEADER_BYTES = 12;
const POINTER = 0xc0;
/** The fields after a record's name: type, class, time to live and length. */
const RECORD_BYTES = 10;
const A = 1;
const AAAA = 28;
/** Leaves room for the CNAME records that come before the addresses. */
const RECORDS_MAX = 12;

/** Returns the end of a name, which may be compressed, or `end` if the name is cut off. */
const nameEnd = (view: DataView, at: number, end: number): number => {
  for (let next = at; next < end; next += 1 + view.getUint8(next)) {
    const bytes = view.getUint8(next);
    if (bytes === 0) return next + 1;
    if (bytes >= POINTER) return next + 2;
  }
  return end;
};

type Fields = { readonly first: number; readonly second: number; readonly ifCut: number };
const OVER_UDP: Fields = { first: P.tcpSequence, second: P.tcpAcknowledgement, ifCut: CUT_OFF };
/** A long answer goes on in the next segment, so its early end does not show that the capture cuts packets off. */
const OVER_TCP: Fields = { first: P.domainTail, second: P.nameHash, ifCut: 0 };

/** Writes the networks into the record at `base`. `at` is the start of a DNS message with one question. */
export const putNamedAddresses = (
  view: DataView,
  at: number,
  end: number,
  out: DataView,
  base: number,
  { first, second, ifCut }: Fields = OVER_UDP,
): void => {
  if (at + HEADER_BYTES > end || view.getUint16(at + 2) < 0x8000) return;
  const records = Math.min(RECORDS_MAX, view.getUint16(at + 6));
  // The question is a name, a type and a class.
  let next = nameEnd(view, at + HEADER_BYTES, end) + 4;
  let field = first;
  for (let i = 0; i < records; i += 1) {
    const head = nameEnd(view, next, end);
    const data = head + RECORD_BYTES;
    if (data > end) return void out.setUint32(base + field, ifCut, true);
    const [type, bytes] = [view.getUint16(head), view.getUint16(head + 8)];
    next = data + bytes;
    if (next > end) return void out.setUint32(base + field, ifCut, true);
    const isV4 = type === A && bytes === 4;
    if (!isV4 && !(type === AAAA && bytes === 16)) continue;
    out.setUint32(base + field, isV4 ? networkAtV4(view, data) : networkAtV6(view, data), true);
    if (field === second) return;
    field = second;
  }
};

/** Does the same over TCP, after `putQuestion`. A segment needs its sequence numbers, so the networks replace the rest of the name. */
export const putTcpAddresses = (
  view: DataView,
  at: number,
  end: number,
  out: DataView,
  base: number,
): void => {
  if ((out.getUint16(base + P.question, true) & QUESTION.answer) === 0) return;
  out.setUint32(base + OVER_TCP.first, 0, true);
  out.setUint32(base + OVER_TCP.second, 0, true);
  putNamedAddresses(view, at, end, out, base, OVER_TCP);
};
