/** Turns firewall events about a connection, such as Cisco ASA's NSEL, into flow records. */
import { isV4, TCP } from '#proto/ip.ts';
import { type Cells, N } from './elements.ts';
import { ipHeaderBytes, TCP_HEADER_BYTES, UDP_HEADER_BYTES } from './headers.ts';

/** Values of IANA's `firewallEvent` element. */
const [DELETED, DENIED, UPDATED] = [2, 3, 5];

const orElse = (numbers: Float64Array, place: number, value: number): void => {
  if (Number.isNaN(numbers[place])) numbers[place] = value;
};

/** Whether the event reports no traffic, such as the creation of a connection. Such an event needs no counts. */
export const isMereEvent = ({ numbers }: Cells): boolean => {
  const event = numbers[N.event]!;
  return !Number.isNaN(event) && event !== DELETED && event !== UPDATED;
};

/** Fills in the flow fields that an event lacks. Headers are assumed to have no options. */
export const completeEvent = ({ numbers, addresses }: Cells): void => {
  const isCounted =
    !Number.isNaN(numbers[N.otherPackets]) || !Number.isNaN(numbers[N.totalPackets]);
  const isDenied = numbers[N.event] === DENIED && !isCounted;
  if (isDenied) {
    // A denied connection is one packet without a response.
    orElse(numbers, N.packets, 1);
    for (const place of [N.payloadBytes, N.backPayloadBytes, N.backPackets])
      orElse(numbers, place, 0);
  }
  if (Number.isNaN(numbers[N.payloadBytes])) return;
  const upperBytes = numbers[N.protocol] === TCP ? TCP_HEADER_BYTES.least : UDP_HEADER_BYTES;
  const headerBytes = ipHeaderBytes(isV4(addresses)) + upperBytes;
  orElse(numbers, N.bytes, numbers[N.payloadBytes]! + numbers[N.packets]! * headerBytes);
  orElse(
    numbers,
    N.backBytes,
    numbers[N.backPayloadBytes]! + numbers[N.backPackets]! * headerBytes,
  );
  if (!Number.isNaN(numbers[N.lastUptime])) return;
  orElse(numbers, N.lastUs, numbers[N.eventUs]!);
  if (isDenied) orElse(numbers, N.firstUs, numbers[N.eventUs]!);
};
