/**
 * An attack on a server that has visitors of its own. They dilute every share and average in its windows, and `math` has learned
 * their level, so an attack that stands out at an idle host may not stand out here.
 */
import { formatIp } from '#proto/ip.ts';
import { type Address, type LabPacket, TCP } from './packet.ts';
import type { Scenario } from './scenarios.ts';
import { insideOf, recorded, type Scene, spread } from './scene.ts';
import { type Talk, talk } from './talk.ts';

/** Long enough for `math` to have a baseline that it trusts. */
const LEAD_US = 90e6;
const HTTPS = 443;
const TLS_DATA = '\x17\x03\x03';
const FILES = ['/style.css', '/logo.png', '/app.js', '/photo.jpg', '/font.woff2'] as const;

export type Site = { readonly server: Address; readonly port: number };

const fetchFile = ({ rng }: Scene, line: Talk, path: string, isTls: boolean): void => {
  line.say('client', rng.between(350, 800), isTls ? TLS_DATA : `GET ${path} HTTP/1.1\r\n`);
  line.wait(rng.between(500, 20_000));
  line.say('server', Math.round(spread(rng, 300, 8_000)), isTls ? TLS_DATA : 'HTTP/1.1 200 OK');
};

/**
 * A new visitor loads a page and some of its files. One in ten also opens a spare connection, as
 * browsers do, and never uses it.
 */
const visit = (scene: Scene, site: Site, atUs: number): void => {
  const { rng } = scene;
  const ends = { ...site, client: scene.outside(), atUs };
  const isTls = site.port === HTTPS;
  const line = talk(scene, ends);
  line.open();
  if (isTls) {
    line.say('client', rng.between(500, 700), '\x16\x03\x01');
    line.say('server', 3_200, '\x16\x03\x03');
  }
  fetchFile(scene, line, rng.unit() < 0.3 ? '/' : `/item/${rng.between(1, 5_000)}`, isTls);
  for (const path of FILES.slice(0, rng.between(0, FILES.length))) {
    fetchFile(scene, line, path, isTls);
  }
  line.wait(rng.between(0, 3e6));
  line.close('server');
  if (rng.unit() >= 0.1) return;
  const spare = talk(scene, ends);
  spare.open();
  spare.wait(10e6);
  spare.close('client');
};

/** `perSecond` visits on average, from `fromUs` until `untilUs`. */
export const visitors = (
  scene: Scene,
  site: Site,
  perSecond: number,
  fromUs: number,
  untilUs: number,
): void => {
  for (let atUs = fromUs; atUs < untilUs; atUs += scene.rng.gapUs(perSecond)) {
    visit(scene, site, atUs);
  }
};

const commonest = <T>(all: readonly T[], keyOf: (one: T) => string | number): readonly T[] =>
  [...Map.groupBy(all, keyOf).values()].reduce((a, b) => (b.length > a.length ? b : a), []);

/** The attack's main target. Visitors use the attacked TCP port if one dominates, else HTTPS. */
const siteOf = (scene: Scene, attack: readonly LabPacket[]): Site => {
  const isInside = insideOf(scene);
  const inbound = attack.filter(({ to }) => isInside(to));
  const received = commonest(inbound, ({ to }) => formatIp(to));
  const ofPort = commonest(received, ({ toPort }) => toPort ?? 0);
  const [first] = ofPort;
  const isOnePort = first?.protocol === TCP && 2 * ofPort.length > received.length;
  return { server: first?.to ?? scene.inside(2), port: (isOnePort && first.toPort) || HTTPS };
};

/** The same scenario, whose target has `perSecond` visits before, during and after it. */
export const atBusyServer = (scenario: Scenario, perSecond: number): Scenario => {
  const attacks = new WeakMap<Scene, readonly LabPacket[]>();
  const make = (scene: Scene): void => {
    const before = scene.packets.length;
    scenario.make(scene);
    attacks.set(scene, scene.packets.slice(before));
  };
  // The visitors are added after the attack has been made, so that they are not timed as part of it.
  const heard = (scene: Scene): readonly LabPacket[] => {
    const attack = attacks.get(scene) ?? [];
    const untilUs = attack.reduce((last, { timeUs }) => Math.max(last, timeUs), scene.beganUs);
    visitors(scene, siteOf(scene, attack), perSecond, scene.beganUs - LEAD_US, untilUs + 1e6);
    return (scenario.heard ?? recorded)(scene);
  };
  return { ...scenario, make, heard };
};
