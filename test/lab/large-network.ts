/** An attack on a network in which thousands of other hosts are active, so that it competes with them for every bounded table. */
import type { LabPacket } from './packet.ts';
import type { Scenario } from './scenarios.ts';
import { address, recorded, type Scene } from './scene.ts';
import { talk } from './talk.ts';

const LEAD_US = 6e6;
/** Each second costs several packets for each host, so a longer attack is cut off. */
const LASTS_MAX_US = 30e6;
const CLIENTS_PER_SERVER = 4;
const TLS_DATA = '\x17\x03\x03';

/** Each client keeps one connection to an external server, and fetches something about once a second. */
const work = (scene: Scene, clients: number, untilUs: number): void => {
  const { rng, beganUs } = scene;
  const servers = Array.from({ length: Math.ceil(clients / CLIENTS_PER_SERVER) }, scene.outside);
  for (let k = 0; k < clients; k += 1) {
    const client = address(
      scene.isV6 ? `2001:db8:1:9::${k.toString(16)}` : `10.200.${k >> 7}.${1 + (k & 127)}`,
    );
    const atUs = beganUs - LEAD_US + rng.between(0, 1e6);
    const line = talk(scene, { client, server: servers[k % servers.length]!, port: 443, atUs });
    line.open();
    while (line.nowUs() < untilUs) {
      line.say('client', rng.between(200, 800), TLS_DATA);
      line.say('server', rng.between(300, 1_400), TLS_DATA);
      line.wait(rng.between(500_000, 1_300_000));
    }
  }
};

/** The first 30 seconds of the same scenario, among up to 32,768 `clients`. */
export const inLargeNetwork = (scenario: Scenario, clients: number): Scenario => {
  const heard = (scene: Scene): readonly LabPacket[] => {
    const own = (scenario.heard ?? recorded)(scene);
    const kept = own.filter(({ timeUs }) => timeUs < scene.beganUs + LASTS_MAX_US);
    const untilUs = kept.reduce((last, { timeUs }) => Math.max(last, timeUs), scene.beganUs);
    work({ ...scene, packets: kept }, clients, untilUs + 1e6);
    return kept;
  };
  return { ...scenario, heard };
};
