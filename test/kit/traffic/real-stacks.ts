/** Rewrites the lab's tidy TCP connections as real stacks, network cards and paths would show them. */
import { random } from '#actors/telemetry/synthetic/random.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { connectionKey, endOf, type LabPacket, TCP } from '#test/lab/packet.ts';
import type { Side } from '#test/lab/talk.ts';

const { syn, ack, fin, rst, ece, cwr } = TCP_FLAG;

export type Rewrite = (packets: readonly LabPacket[]) => readonly LabPacket[];

const has = ({ flags = 0 }: LabPacket, bits: number): boolean => (flags & bits) !== 0;
const isBareAck = (p: LabPacket): boolean => p.flags === ack && !p.payload;
const nextOf = ({ sequence = 0, payload = 0 }: LabPacket): number => (sequence + payload) >>> 0;
const keyOf = (p: LabPacket): string =>
  p.protocol === TCP ? connectionKey(TCP, endOf(p.from, p.fromPort), endOf(p.to, p.toPort)) : '';

/** Applies `rewrite` to each connection that begins with a handshake. Forged packets come from no stack. */
const eachConnection =
  (rewrite: Rewrite): Rewrite =>
  (packets) =>
    [
      ...Map.groupBy(
        packets.toSorted((a, b) => a.timeUs - b.timeUs),
        keyOf,
      ).values(),
    ].flatMap((all) =>
      all[0]!.flags === syn && all[1]?.flags === (syn | ack) && all[2]?.flags === ack
        ? rewrite(all)
        : all,
    );

/** Joins each segment for which `fits` holds to the payload that its sender has sent just before. */
const joining = (fits: (p: LabPacket) => boolean): Rewrite =>
  eachConnection((all) => {
    const joined: LabPacket[] = [];
    for (const p of all) {
      const at = joined.findLastIndex((one) => !isBareAck(one));
      const last = joined[at];
      const payload = (last?.payload ?? 0) + (p.payload ?? 0);
      const isNext = last?.payload && nextOf(last) === p.sequence && p.timeUs - last.timeUs < 2e5;
      if (!isNext || payload > 65_000 || !fits(p)) joined.push(p);
      else joined[at] = { ...last, payload, flags: last.flags! | p.flags! };
    }
    return joined;
  });

const split = (p: LabPacket, bytes: number): readonly LabPacket[] =>
  Array.from({ length: Math.ceil((p.payload || 1) / bytes) }, (_, i) => ({
    ...p,
    sequence: (p.sequence! + i * bytes) >>> 0,
    payload: Math.min(bytes, (p.payload ?? 0) - i * bytes),
    text: p.text?.slice(i * bytes, (i + 1) * bytes),
  }));

/** The `sides` take turns to send a keep-alive with `payload` old bytes after each `everyS` of silence (RFC 9293, 3.8.4). */
export const probing = (sides: readonly Side[], payload: 0 | 1, everyS: number): Rewrite =>
  eachConnection((all) =>
    all.flatMap((p, i) => {
      if (has(p, syn | fin | rst)) return [p];
      const length = Math.floor(((all[i + 1] ?? p).timeUs - p.timeUs) / (everyS * 1e6));
      const probes = Array.from({ length }, (_, k) => {
        const side = Number(sides[k % sides.length] === 'server');
        const numbers = [nextOf(p), p.acknowledgement!];
        const [own = 0, other = 0] =
          p.fromPort === all[side]!.fromPort ? numbers : numbers.reverse();
        const alike = { timeUs: p.timeUs + (k + 1) * everyS * 1e6, flags: ack };
        return [
          { ...all[side]!, ...alike, payload, sequence: (own - 1) >>> 0, acknowledgement: other },
          { ...all[1 - side]!, ...alike, sequence: other, acknowledgement: own },
        ];
      });
      return [p, ...probes.flat()];
    }),
  );

/** The client's first message travels in its SYN (RFC 7413). */
const fastOpen: Rewrite = (all) => {
  const [first, second, third, request] = [all[0]!, all[1]!, all[2]!, all[3]];
  if (!request?.payload || request.fromPort !== first.fromPort) return all;
  return [
    { ...first, payload: request.payload, text: request.text },
    { ...second, acknowledgement: nextOf(request) },
    { ...third, sequence: nextOf(request) },
    ...all.slice(4),
  ];
};

/** One in ten segments is overtaken by the next one of its message. */
const reordered: Rewrite = (all) =>
  all.map((p, i) =>
    all[i + 1]?.text === '' && p.payload && p.sequence! % 10 === 0
      ? { ...p, timeUs: all[i + 1]!.timeUs + 1 }
      : p,
  );

/** A `share` of the segments is lost behind the sensor, and the connection waits for their retransmission. */
const losing = (share: number): Rewrite =>
  eachConnection((all) => {
    const rng = random(all[0]!.sequence ?? 0);
    let lateUs = 0;
    return all.flatMap((p) => {
      const first = { ...p, timeUs: p.timeUs + lateUs };
      if (isBareAck(p) || has(p, rst) || rng.unit() >= share) return [first];
      lateUs += 200_000;
      return [first, { ...p, timeUs: p.timeUs + lateUs }];
    });
  });

const congested = (p: LabPacket): number => {
  if (p.flags === syn) return ece | cwr;
  return has(p, rst) ? 0 : p.payload ? cwr : ece;
};

export const REAL_STACKS = {
  options: eachConnection((all) => all.map((p) => ({ ...p, optionBytes: has(p, syn) ? 20 : 12 }))),
  ecn: eachConnection((all) => all.map((p) => ({ ...p, flags: p.flags! | congested(p) }))),
  offloading: joining((p) => p.text === ''),
  'small-mss': eachConnection((all) => all.flatMap((p) => split(p, 536))),
  'delayed-acks': eachConnection((all) =>
    all.filter(
      (p, i) => i < 3 || !isBareAck(p) || (all[i + 1]?.timeUs ?? Infinity) - p.timeUs > 4e4,
    ),
  ),
  'fin-with-data': joining((p) => has(p, fin)),
  'fast-open': eachConnection(fastOpen),
  reordering: eachConnection(reordered),
  loss: losing(0.01),
} as const satisfies { readonly [name: string]: Rewrite };
