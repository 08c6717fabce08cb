/** Removes what syslog daemons and container runtimes put around a resolver's line, and returns its time with the rest. */
import { objectIn } from '../format.ts';
import { type Stamp, stampOf } from './stamp.ts';

const PRIORITY = /^<\d{1,3}>/;
/** An element of structured data. A quotation mark within a value has a backslash before it (RFC 5424, 6.3.3). */
const ELEMENT = String.raw`\[[^ ="\]]+(?: [^ ="\]]+="(?:\\.|[^\\"])*")*\]`;
/** The header after the priority. rsyslog keeps the space that followed a local program's tag. */
const RFC_5424 = new RegExp(
  String.raw`^1 (?<time>\S+) \S+ (?<program>[\w-]+) (?:(?<pid>\d+)|\S+) \S+ (?:-|(?:${ELEMENT})+) {1,2}\uFEFF?(?<message>.*)$`,
);
/** Marks a whole line in the files of Kubernetes (CRI) and Podman. */
const STREAM = /^std(?:out|err) F /;

/** The program stays in front of the message, so that no other program can quote a resolver's line. */
const fromRfc5424 = (line: string): Stamp | undefined => {
  const { time, program, pid, message } = RFC_5424.exec(line)?.groups ?? {};
  if (time === undefined) return undefined;
  return { time, rest: `${program}${pid === undefined ? '' : `[${pid}]`}: ${message}` };
};

/** The driver `json-file`, which is Docker's default. A container with a terminal ends its lines with \r\n. */
const fromDocker = (line: string): Stamp | undefined => {
  const { log, time } = (line.startsWith('{') ? objectIn(line) : undefined) ?? {};
  if (typeof log !== 'string' || typeof time !== 'string') return undefined;
  return { time, rest: log.trimEnd() };
};

export const unwrapped = (text: string): Stamp => {
  const line = text.replace(PRIORITY, '');
  const { time, rest } = fromDocker(line) ?? fromRfc5424(line) ?? stampOf(line);
  // The resolver's own time is dropped, because it has no zone, and a container's is seldom that of the node.
  return { time, rest: stampOf(rest.replace(STREAM, '')).rest };
};
