/** DNS traffic (RFC 1035): benign lookups, tunnels, searches for a C2 domain, and floods. */
import type { Random } from '#actors/telemetry/synthetic/random.ts';
import { UDP } from './packet.ts';
import { ephemeral, type Scene, spread } from './scene.ts';
import type { Ends } from './talk.ts';

export const TYPE = { a: 1, null: 10, mx: 15, txt: 16, aaaa: 28, cname: 5 } as const;

const word = (value: number): string => String.fromCharCode((value >> 8) & 0xff, value & 0xff);

const messageOf = (name: string, type: number, flags: number, answers: number): string => {
  const labels = name.split('.').map((label) => String.fromCharCode(label.length) + label);
  const head = [7_777, flags, 1, answers, 0, 0].map(word).join('');
  return `${head}${labels.join('')}\0${word(type)}${word(1)}`;
};

const FOUND = 0x8180;
const NO_SUCH_NAME = 0x8183;

/** Adds a query and its response, which is NXDOMAIN if `answerBytes` is 0. */
export const lookUp = (
  scene: Scene,
  { client, server, port, atUs, clientPort = ephemeral(scene.rng) }: Ends,
  name: string,
  type: number,
  answerBytes: number,
): void => {
  const question = messageOf(name, type, 0x0100, 0);
  const isFound = answerBytes > 0;
  const answer = messageOf(name, type, isFound ? FOUND : NO_SUCH_NAME, isFound ? 1 : 0);
  const there = { from: client, to: server, fromPort: clientPort, toPort: port, protocol: UDP };
  const back = { from: server, to: client, fromPort: port, toPort: clientPort, protocol: UDP };
  const timeUs = Math.round(atUs);
  scene.packets.push({ ...there, timeUs, payload: question.length, text: question });
  const payload = answer.length + answerBytes;
  scene.packets.push({ ...back, timeUs: timeUs + 9_000, payload, text: answer });
};

const LETTERS = 'abcdefghijklmnopqrstuvwxyz234567';
const letters = (rng: Random, count: number): string =>
  Array.from({ length: count }, () => LETTERS[rng.between(0, 31)]).join('');

/** Data as labels of up to 60 letters. */
const encoded = (rng: Random, bytes: number): string =>
  letters(rng, bytes).replaceAll(/.{60}(?=.)/g, '$&.');

const resolverOf = (scene: Scene) => (scene.rng.unit() < 0.7 ? scene.inside(3) : scene.outside());

/** DNS tunnelling or exfiltration (as by iodine or dnscat2), with varied types and lengths. */
export const nameChannel = (scene: Scene): void => {
  const { rng, inside, beganUs } = scene;
  const ends = { client: inside(rng.between(20, 49)), server: resolverOf(scene), port: 53 };
  const clientPort = rng.unit() < 0.5 ? ephemeral(rng) : undefined;
  const domain = `${letters(rng, rng.between(2, 14))}.${rng.pick(['com', 'net', 'xyz', 'co.uk'])}`;
  const types = [rng.pick([TYPE.txt, TYPE.null, TYPE.a, TYPE.mx, TYPE.cname]), TYPE.a] as const;
  const bytes = rng.between(30, 180);
  const gapS = spread(rng, 0.05, 4);
  const count = Math.min(4_000, Math.ceil(spread(rng, 25_000, 400_000) / bytes));
  for (let i = 0, atS = 3_000; i < count; i += 1, atS += gapS * (0.5 + rng.unit())) {
    const name = `${encoded(rng, bytes - rng.between(0, 9))}.${domain}`;
    const at = {
      ...ends,
      atUs: beganUs + atS * 1e6,
      ...(clientPort !== undefined && { clientPort }),
    };
    lookUp(scene, at, name, rng.pick(types), rng.between(16, 200));
  }
};

/**
 * Malware searches generated domains (DGA) for its C2 server, and nearly all of them do not exist
 * (Antonakakis et al., USENIX Security 2012).
 */
export const nameSearch = (scene: Scene): void => {
  const { rng, inside, beganUs } = scene;
  const ends = { client: inside(rng.between(20, 49)), server: resolverOf(scene), port: 53 };
  const gapS = spread(rng, 0.1, 20);
  const ending = rng.pick(['com', 'net', 'info', 'ru']);
  for (let i = rng.between(60, 400), atS = 3_000; i > 0; i -= 1, atS += gapS * (0.5 + rng.unit())) {
    const name = `${letters(rng, rng.between(7, 24))}.${ending}`;
    const isThere = rng.unit() < 0.02;
    lookUp(scene, { ...ends, atUs: beganUs + atS * 1e6 }, name, TYPE.a, isThere ? 16 : 0);
  }
};

/** A benign generated name, as CDNs, cloud storage and virus scanners use. */
const serviceName = (rng: Random): string =>
  rng.pick([
    () => `d${letters(rng, 13)}.cloudfront.net`,
    () => `r${rng.between(1, 9)}---sn-${letters(rng, 8)}.googlevideo.com`,
    () => `backup-of-the-archive-${rng.between(1, 400)}.s3.eu-central-1.amazonaws.com`,
    () => `${encoded(rng, 52)}.files.scanner-cloud.com`,
    () => `www.${letters(rng, 6)}.org`,
  ])();

/** A mail server checks a message against sender and content blocklists. Most return NXDOMAIN. */
const mailNames = (scene: Scene, atUs: number): void => {
  const { rng, inside } = scene;
  const ends = { client: inside(6), server: inside(3), port: 53, atUs };
  const reversed = Array.from({ length: 4 }, () => rng.between(1, 254)).join('.');
  const listed = (): number => (rng.unit() < 0.1 ? 16 : 0);
  lookUp(scene, ends, `${reversed}.zen.spamhaus.org`, TYPE.a, listed());
  lookUp(scene, ends, `${reversed}.bl.spamcop.net`, TYPE.a, listed());
  lookUp(scene, ends, `${encoded(rng, 52)}._email.hashlist.net`, TYPE.a, listed());
  const sender = `${letters(rng, 8)}.com`;
  lookUp(scene, ends, sender, TYPE.txt, rng.unit() < 0.6 ? 90 : 0);
  lookUp(scene, ends, `mail2026._domainkey.${sender}`, TYPE.txt, rng.unit() < 0.6 ? 400 : 0);
};

/** Benign lookups by users at work, by a mail server all day, and by the resolver upstream. */
export const nameLookups = (scene: Scene, lastsS: number): void => {
  const { rng, inside, outside, beganUs } = scene;
  for (let atS = 0; atS < lastsS; atS += rng.gapUs(1 / 60) / 1e6) {
    mailNames(scene, beganUs + atS * 1e6);
  }
  for (let atS = 0; atS < lastsS; atS += rng.gapUs(1 / 20) / 1e6) {
    if ((atS / 3_600) % 24 > 9) continue;
    const name = serviceName(rng);
    const ends = { client: inside(rng.between(20, 49)), server: inside(3), port: 53 };
    const atUs = beganUs + atS * 1e6;
    const answerBytes = rng.unit() < 0.03 ? 0 : 80;
    lookUp(scene, { ...ends, atUs }, name, rng.pick([TYPE.a, TYPE.aaaa]), answerBytes);
    const further = { client: inside(3), server: outside(), port: 53, atUs: atUs + 2_000 };
    lookUp(scene, further, name, TYPE.a, answerBytes);
  }
};

/** A query flood like that of dnsperf: one client sends queries, and the server answers all. */
export const nameFlood = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const ends = { client: outside(), server: inside(rng.between(2, 250)), port: 53 };
  const sockets = Array.from({ length: rng.pick([1, 1, 100]) }, () => ephemeral(rng));
  const perSecond = spread(rng, 1_500, 6_000);
  const names = Array.from({ length: rng.pick([1, 50, 2_000]) }, () => letters(rng, 7));
  for (let i = 0; i < 2 * perSecond; i += 1) {
    const atUs = beganUs + 2e6 + (i / perSecond) * 1e6;
    const clientPort = rng.pick(sockets as [number]);
    const name = `${rng.pick(names as [string])}.example.net`;
    lookUp(scene, { ...ends, clientPort, atUs }, name, TYPE.a, rng.unit() < 0.5 ? 16 : 0);
  }
};
