/** Finds HTTP exchanges in the lab's packets, for simulated logs and strict HTTP parsers. */
import { endOf, type LabPacket, TCP } from './packet.ts';

/** Some scenarios write no more than the beginning of the first line. */
const REQUEST = /^([A-Z]{3,8}) (\/.*?)(?: HTTP\/1\.[01])?(?=\r\n|$)/;
const ANSWER = /^HTTP\/1\.[01] (\d{3})/;

/** A request or response: its first segment, and the payload bytes of all its segments. */
type Message = { readonly first: LabPacket; bytes: number };

export type WebExchange = { readonly request: Message; answer?: Message };

const wayOf = (from: LabPacket['from'], fromPort = 0, to: LabPacket['to'], toPort = 0): string =>
  endOf(from, fromPort) + endOf(to, toPort);

/** `packets` must be sorted by time. */
export const webExchangesIn = (packets: readonly LabPacket[]): readonly WebExchange[] => {
  const exchanges: WebExchange[] = [];
  const asked = new Map<string, WebExchange>();
  const spoken = new Map<string, Message>();
  for (const first of packets) {
    const { from, fromPort, to, toPort, text = '', payload: bytes = 0 } = first;
    if (first.protocol !== TCP || bytes === 0) continue;
    const way = wayOf(from, fromPort, to, toPort);
    const message = { first, bytes };
    const open = ANSWER.test(text) ? asked.get(wayOf(to, toPort, from, fromPort)) : undefined;
    if (REQUEST.test(text)) {
      exchanges.push({ request: message });
      asked.set(way, exchanges.at(-1)!);
    } else if (open !== undefined) open.answer ??= message;
    else {
      const before = spoken.get(way);
      if (before !== undefined) before.bytes += bytes;
      continue;
    }
    spoken.set(way, message);
  }
  return exchanges;
};

/** A bare `GET /` is a placeholder for any request, not the home page, so it becomes `/item`. */
const headOf = ({ first }: Message): string =>
  (first.text ?? '')
    .replace(/^\w+ \/$/, '$&item')
    .split('\r\n\r\n')[0]!
    .trimEnd();

const headerOf = (message: Message | undefined, name: string): string | undefined =>
  message && new RegExp(`\r\n${name}: ?([^\r]*)`, 'i').exec(headOf(message))?.[1];

/** The fields of an exchange that HTTP logs contain by default. */
export const loggedOf = ({ request, answer }: WebExchange) => {
  const [, method, target] = REQUEST.exec(headOf(request))!;
  return {
    ...{ method, target, host: headerOf(request, 'Host'), agent: headerOf(request, 'User-Agent') },
    forwardedFor: headerOf(request, 'X-Forwarded-For'),
    status: answer && Number(ANSWER.exec(headOf(answer))![1]),
    type: headerOf(answer, 'Content-Type'),
    location: headerOf(answer, 'Location'),
    answerBytes: answer === undefined ? 0 : answer.bytes - headOf(answer).length,
  };
};

const LENGTH_DIGITS = 9;

/** Returns the first segment with complete headers, including Content-Length, if they fit. */
const completed = (message: Message): LabPacket => {
  const { first, bytes } = message;
  const known = headOf(message)
    .replace(REQUEST, '$1 $2 HTTP/1.1')
    .replace(/\r\nContent-Length: \d+/i, '');
  const headWith = (length: number): string =>
    `${known}\r\nContent-Length: ${`${length}`.padStart(LENGTH_DIGITS, '0')}\r\n\r\n`;
  const headBytes = headWith(0).length;
  if (headBytes > (first.payload ?? 0)) return first;
  const body = (first.text ?? '').split('\r\n\r\n').slice(1).join('\r\n\r\n');
  return { ...first, text: headWith(bytes - headBytes) + body };
};

/**
 * The lab writes only the start of each message. This completes the headers of answered requests
 * and their responses, so that a parser can tell where each ends.
 */
export const withWholeHeads = (packets: readonly LabPacket[]): readonly LabPacket[] => {
  const ordered = packets.toSorted((a, b) => a.timeUs - b.timeUs);
  const messages = webExchangesIn(ordered).flatMap(({ request, answer }) =>
    answer === undefined ? [] : [request, answer],
  );
  const whole = new Map(messages.map((message) => [message.first, completed(message)]));
  return ordered.map((packet) => whole.get(packet) ?? packet);
};
