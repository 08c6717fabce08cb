/**
 * Traffic of a compromised host: command and control (C2), and lateral movement. Only the bytes
 * that a protocol requires are fixed. What an intruder can choose is random: names, ports, sizes
 * and pauses.
 */
import type { Random } from '#actors/telemetry/synthetic/random.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Address, TCP } from './packet.ts';
import { ephemeral, type Scene, spread } from './scene.ts';
import { type Ends, type Talk, talk } from './talk.ts';

const LETTERS = 'abcdefghijklmnopqrstuvwxyz';
const DIGITS = '0123456789';

/** A random string of letters and digits, in which at least every third character is a digit. */
export const jumble = (rng: Random, length: number): string =>
  Array.from({ length }, (_, i) => {
    const letters = i % 3 === 1 || rng.unit() < 0.3 ? DIGITS : LETTERS;
    return letters[rng.between(0, letters.length - 1)];
  }).join('');

export const dotted = (address: Address): string => address.subarray(12).join('.');

export type Request = {
  readonly method?: string;
  readonly path: string;
  readonly host: string;
  readonly bytes: number;
  readonly form?: string;
};

const request = ({ method = 'GET', path, host, form = '' }: Request): string =>
  `${method} ${path} HTTP/1.1\r\nHost: ${host}\r\nUser-Agent: Mozilla/5.0\r\n\r\n${form}`;

/** One HTTP request on its own connection. `answer` is the start of the response. */
export const fetch = (
  scene: Scene,
  ends: Ends,
  asked: Request,
  bytes: number,
  answer = 'HTTP/1.1 200 OK\r\nServer: nginx\r\n\r\n',
): Talk => {
  const line = talk(scene, ends);
  line.open();
  line.say('client', Math.max(asked.bytes, request(asked).length), request(asked));
  line.say('server', bytes, answer);
  line.close('client');
  return line;
};

const WORDS = ['news', 'index', 'login', 'admin', 'shop', 'view', 'update', 'image'] as const;
const victimOf = ({ inside, rng }: Scene): Address => inside(rng.between(20, 49));
const portOf = (rng: Random): number => rng.pick([80, 80, 8080, rng.between(1_024, 60_000)]);

/** The host posts stolen data or its status to a new random path each time. */
export const madeUpReports = (scene: Scene): void => {
  const { rng, outside, beganUs } = scene;
  const [client, server, port] = [victimOf(scene), outside(), portOf(rng)];
  const host = rng.unit() < 0.5 ? dotted(server) : `${jumble(rng, 8)}.example`;
  for (let i = 0, atUs = beganUs + 9e6, count = rng.between(2, 9); i < count; i += 1) {
    const path = `/${jumble(rng, rng.between(9, 20))}/${rng.pick(WORDS)}.php`;
    const asked = { method: 'POST', path, host, bytes: rng.between(300, 1_400) };
    fetch(scene, { client, server, port, atUs }, asked, rng.between(200, 90_000));
    atUs += spread(rng, 2, 90) * 1e6;
  }
};

/** The host repeatedly posts stolen data to one URL, without ever loading a page of the site. */
export const blindReports = (scene: Scene): void => {
  const { rng, outside, beganUs } = scene;
  const ends = { client: victimOf(scene), server: outside(), port: rng.pick([80, 80, 8080]) };
  const page = `/${rng.pick(WORDS)}/${rng.pick(['gate', 'index', 'forum', 'fre'])}`;
  const path = `${page}.${rng.pick(['php', 'asp', 'jsp'])}`;
  for (let i = 0, atUs = beganUs + 9e6, count = rng.between(6, 20); i < count; i += 1) {
    const asked = { method: 'POST', path, host: 'shop.example', bytes: rng.between(150, 1_400) };
    fetch(scene, { ...ends, atUs }, asked, rng.between(20, 9_000));
    atUs += spread(rng, 2, 300) * 1e6;
  }
};

/** The first bytes of a Windows executable and of a Linux one. */
const DOS = 'MZ\x90\0\x03\0\0\0\x04\0\0\0\xff\xff\0\0\xb8\0';
const ELF = '\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x03\0';

/** The host downloads the next malware stage, disguised as a picture, a page or a folder. */
export const disguised = (scene: Scene): void => {
  const { rng, outside, beganUs } = scene;
  const ends = { client: victimOf(scene), server: outside(), port: portOf(rng) };
  const name = rng.pick(['.png', '.jpg', '.txt', '/', '.html', '.gif', '.css']);
  const path = `/${rng.pick(WORDS)}/${rng.pick(WORDS)}${name}`;
  const asked = { path, host: 'shop.example', bytes: 180 };
  const answer = `HTTP/1.1 200 OK\r\nContent-Type: image/png\r\n\r\n${rng.pick([DOS, ELF])}`;
  const bytes = Math.round(spread(rng, 20_000, 900_000));
  fetch(scene, { ...ends, atUs: beganUs + 9e6 }, asked, bytes, answer);
};

/** The host polls a few URLs for commands, and always gets the same "no task" response. */
export const idlePolls = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const client = victimOf(scene);
  const server = rng.unit() < 0.5 ? outside() : inside(rng.between(100, 200));
  const port = portOf(rng);
  const count = rng.between(3, 4);
  const paths = WORDS.slice(0, count).map((word) => `/${word}.php`) as [string, ...string[]];
  const [bytes, everyS, jitter] = [rng.between(120, 900), spread(rng, 4, 60), rng.pick([0.3, 0.5])];
  for (let i = 0, atUs = beganUs + 9e6; i < 60; i += 1) {
    const asked = { path: rng.pick(paths), host: dotted(server), bytes: 190 };
    fetch(scene, { client, server, port, atUs }, asked, bytes);
    atUs += everyS * (1 + jitter * (2 * rng.unit() - 1)) * 1e6;
  }
};

const hex = (text: string): string =>
  Buffer.from(text.replaceAll(' ', ''), 'hex').toString('latin1');

/** DCE/RPC messages (C706, 12.6): an endpoint mapper query, a bind, and a call on an object. */
const MAP = `${hex('05000003 10000000 9c000000 02000000 84000000 00000300')}${'\0'.repeat(36)}\x0d`;
const BIND = hex('05000b03 10000000 74000000 02000000 d016d016 00000000 02000000 00000100');
const SERVICES = hex('81bb7a36 4498f135 ad3298f0 38001003');
const MANAGEMENT = hex('99dc5695 8c82cf11 a37e00aa 003240c7');
const callOf = (operation: number): string =>
  `${hex('05000083 10000000 1c014c00 07000000 94000000 0400')}${String.fromCharCode(operation)}\0`;

const speak = (scene: Scene, ends: Ends, ...words: readonly string[]): void => {
  const line = talk(scene, { ...ends, tripUs: 600 });
  line.open();
  for (const text of words) {
    line.say('client', Math.max(text.length, 120), text);
    line.say('server', 140, '\x05\0\x02\x03');
  }
  line.close('client');
};

export const bring = (scene: Scene, ends: Ends, bytes: number): void => {
  const line = talk(scene, { ...ends, tripUs: 600 });
  line.open();
  line.say('client', 900);
  line.say('server', 700);
  line.say('client', bytes);
  line.say('server', 300);
  line.close('client');
};

/** Looks up another host's service control manager, as admin consoles do. */
export const askServices = (scene: Scene, ends: Ends): void =>
  speak(scene, { ...ends, port: 135 }, MAP + SERVICES);

/** Calls WMI operations on another host: 20 runs a query, and 24 executes a method. */
export const manage = (scene: Scene, ends: Ends, ...operations: readonly number[]): void =>
  speak(scene, { ...ends, port: 49_154 }, BIND + MANAGEMENT, ...operations.map(callOf));

const plainCallOf = (operation: number): string =>
  `${hex('05000003 10000000 1c010000 07000000 94000000 0000')}${String.fromCharCode(operation)}\0`;

/** Remote execution on a neighbouring host, by one of five common techniques. */
export const remoteStart = (scene: Scene): void => {
  const { rng, inside, beganUs } = scene;
  const [client, server] = [victimOf(scene), inside(rng.between(60, 90))];
  const atUs = beganUs + 9e6;
  const laterUs = atUs + spread(rng, 1, 200) * 1e6;
  const shares = { client, server, port: 445, atUs };
  const program = Math.round(spread(rng, 20_000, 900_000));
  switch (rng.between(1, 5)) {
    case 1:
      bring(scene, shares, program);
      return askServices(scene, { ...shares, atUs: laterUs });
    case 2:
      return manage(scene, { ...shares, atUs: laterUs }, 6, 24);
    case 3:
      return manage(scene, shares, 6, 14);
    case 4:
      return speak(scene, { ...shares, port: 49_160 }, BIND + SERVICES, plainCallOf(12));
    default:
      bring(scene, shares, program);
      return bring(
        scene,
        { client: server, server: client, port: rng.between(1_024, 49_000), atUs: laterUs },
        400,
      );
  }
};

/** A stager connects out, and receives the second stage and then commands (as in Metasploit). */
export const pushed = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const server = rng.unit() < 0.5 ? outside() : inside(rng.between(100, 200));
  const port = rng.pick([443, 4_444, 8_080, rng.between(1_024, 60_000)]);
  const line = talk(scene, { client: victimOf(scene), server, port, atUs: beganUs + 9e6 });
  line.open();
  line.say('server', 4, '\0\x90\x0e\0');
  line.say('server', Math.round(spread(rng, 40_000, 2e6)));
  for (let i = rng.between(3, 30); i > 0; i -= 1) {
    line.wait(spread(rng, 0.1, 9) * 1e6);
    line.say('client', rng.between(100, 900));
    line.say('server', rng.between(100, 400));
  }
  line.close('client');
};

/** A bot waits for commands in an IRC channel on a non-standard port. */
export const hiddenChat = (scene: Scene): void => {
  const { rng, outside, beganUs } = scene;
  const port = rng.pick([80, 443, 8_080, rng.between(1_024, 6_000)]);
  const ends = { client: victimOf(scene), server: outside(), port, atUs: beganUs + 9e6 };
  chat(scene, ends, jumble(rng, rng.between(5, 12)));
};

export const chat = (scene: Scene, ends: Ends, name: string): void => {
  const line = talk(scene, ends);
  line.open();
  const word = scene.rng.unit() < 0.3 ? 'PASS word\r\n' : '';
  line.say('client', 90, `${word}NICK ${name}\r\nUSER ${name} 0 * :${name}\r\n`);
  line.say('server', 900, ':irc.example 001 ');
  line.say('client', 16, 'JOIN #here\r\n');
  line.say('server', 400, `:${name} JOIN `);
  line.close('client');
};

/** An unanswered connection attempt: a SYN and two retransmissions. */
export const tryInVain = (scene: Scene, { client: from, server: to, port, atUs }: Ends): void => {
  const ends = { from, to, fromPort: ephemeral(scene.rng), toPort: port, protocol: TCP };
  for (const afterS of [0, 1, 3]) {
    const timeUs = Math.round(atUs + afterS * 1e6);
    scene.packets.push({ ...ends, timeUs, flags: TCP_FLAG.syn, sequence: 1 });
  }
};

/** A worm tries the login ports of random Internet hosts, one host after another. */
export const recruiting = (scene: Scene): void => {
  const { rng, outside, beganUs } = scene;
  const client = victimOf(scene);
  const ports = rng.pick([[23, 2323], [22], [445], [5555, 23], [7547]]) as [number, ...number[]];
  const everyS = spread(rng, 0.2, 8);
  for (let i = 0; i < 120; i += 1) {
    const atUs = beganUs + (9 + i * everyS) * 1e6;
    tryInVain(scene, { client, server: outside(), port: rng.pick(ports), atUs });
  }
};
