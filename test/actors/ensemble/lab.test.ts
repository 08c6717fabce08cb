import { expect, test } from 'vitest';

import {
  collecting,
  fileSharing,
  modernPages,
  passiveFiles,
  serverList,
  surveillance,
  videoCall,
  waitingLine,
  withoutTrackers,
} from '#test/lab/applications.ts';
import { EXPLOITS } from '#test/lab/exploits.ts';
import {
  branches,
  classroom,
  fileServer,
  forum,
  healthChecks,
  inventory,
  livePage,
  lostPeers,
  peers,
  publicArchive,
  setup,
} from '#test/lab/lookalikes.ts';
import { traceroute } from '#test/lab/ordinary.ts';
import { make, SCENARIOS, type Scenario, scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { automation, cutOff, programs } from '#test/lab/services.ts';
import { missing, outage, ping, reports, restart } from '#test/lab/troubles.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const isQuick = ({ name }: Scenario): boolean => name !== 'http-flood';
const scans = SCENARIOS.filter((one) => /^vertical-(fin|null|ack|any|udp)$/.test(one.name));
const floods = SCENARIOS.filter(
  (one) => /flood$|reflection$|router-storm$/.test(one.name) && isQuick(one),
);

/** Returns the seconds of capture time until the attack is reported as the right threat, or infinity if it never is. */
const afterS = async (scenario: Scenario): Promise<number> =>
  (await judgeVariant(scenario, 'test', 21, false)).rightS ?? Number.POSITIVE_INFINITY;

test.each(scans)('a scan is found within 5 s whatever its flags: $name', async (scenario) => {
  expect(await afterS(scenario)).toBeLessThan(5);
});

test.each(floods)(
  'a flood is found within 1 s, beside ordinary traffic: $name',
  async (scenario) => {
    expect(await afterS(scenario)).toBeLessThan(1);
  },
);

// Some variants take longer than a second, as docs/evaluation.md says. arp-storms.test.ts holds a loop to that limit.
test('an ARP storm is found beside ordinary traffic', async () => {
  expect(await afterS(scenarioNamed('arp-storm'))).toBeLessThan(2);
});

test.each(['ssh', 'smtp', 'rdp', 'vnc', 'form'])(
  'passwords guessed by %s are found at a port where nobody expects it',
  async (name) => {
    expect(await afterS(scenarioNamed(`${name}-elsewhere`))).toBeLessThan(60);
  },
);

test('whoever guesses passwords over HTTP is dropped', async () => {
  const { incidents } = await judgeVariant(scenarioNamed('http'), 'development', 1, false);
  expect(incidents.map(({ threat, action }) => [threat, action])).toEqual([
    ['brute_force', 'drop'],
  ]);
});

test('whoever searches a web server is found, and who misses pictures or asks for an old file is not', async () => {
  expect(await afterS(scenarioNamed('web-scan'))).toBeLessThan(60);
  expect(await afterS(scenarioNamed('protocol-scan'))).toBeLessThan(60);
  const minutes = (scene: Scene): void => {
    for (let i = 0; i < 20; i += 1) missing(scene, scene.beganUs + i * 30e6);
  };
  const office = { ...scenarioNamed('coffee-break'), make: minutes };
  expect((await judgeVariant(office, 'test', 21, false)).incidents).toEqual([]);
});

test.each([4, 10, 15])(
  'the senders of a flood with odd flags are not reported as scanners, too (variant %i)',
  async (variant) => {
    const { incidents } = await judgeVariant(
      scenarioNamed('flag-flood'),
      'development',
      variant,
      false,
    );
    expect(incidents.map(({ threat }) => threat)).toEqual([expect.stringMatching(/^d?dos$/)]);
  },
);

test('a flood of web requests is found, though their answers differ in length', async () => {
  const { rightS } = await judgeVariant(scenarioNamed('http-flood'), 'development', 2, false);
  expect(rightS).toBeLessThan(15);
});

test('requests that never end are found while they last', async () => {
  expect(await afterS(scenarioNamed('slow-headers'))).toBeLessThan(30);
});

test('hosts that ask for an address are counted, though none of them has one yet', async () => {
  expect(await afterS(scenarioNamed('dhcp-starvation'))).toBeLessThan(5);
});

test.each([
  ['callbacks', 'malware_c2', 'rate_limit'],
  ['spreading', 'malware_c2', 'none'],
  ['name-channel', 'malware_c2', 'none'],
  ['name-search', 'malware_c2', 'none'],
  ['ping-channel', 'malware_c2', 'rate_limit'],
  ['theft', 'data_exfil', 'none'],
])('an intruder who takes his time is found, and nobody is dropped: %s', async (...row) => {
  const [name, threat, action] = row;
  const scenario = scenarioNamed(name);
  const { incidents, rightS } = await judgeVariant(scenario, 'test', 21, false);
  expect(rightS).toBeDefined();
  const own = incidents.filter(({ target }) => (target === '') === (scenario.ofSource === true));
  expect(own.map((one) => [one.threat, one.action])).toEqual([[threat, action]]);
});

test.each([
  'made-up-reports',
  'blind-reports',
  'disguised-program',
  'idle-polls',
  'recruiting',
  'remote-start',
])(
  'a host that obeys somebody else is found by two signs, and nobody is dropped: %s',
  async (name) => {
    for (const variant of [21, 22]) {
      const { incidents, rightS } = await judgeVariant(scenarioNamed(name), 'test', variant, false);
      expect(rightS).toBeDefined();
      expect(incidents.map(({ action }) => action)).not.toContain('drop');
    }
  },
);

test('a scanner that the operator allows is reported, and nothing is asked of a firewall', async () => {
  const everybody = { protected: ['0.0.0.0/0', '::/0'] };
  const scanner = scenarioNamed('horizontal-connect');
  const { incidents } = await judgeVariant(scanner, 'test', 21, false, everybody);
  expect(incidents.map(({ threat, action }) => [threat, action])).toEqual([['port_scan', 'none']]);
});

test.each([
  ['syslog, flow records and measurements', reports],
  ['large pings of which little comes back', ping],
  ['questions to thirty hosts that have just answered', outage],
  ['programs that wait for their database', restart],
  ['attempts of everybody while the Internet is away', cutOff],
  ['logins of programs over TLS', programs],
  ['logins of an automation by SSH', automation],
  ['requests of a page that keeps itself up to date', livePage],
  ['questions of a cluster whether its programs live', healthChecks],
  ['messages in a forum, and a page that talks with its server', forum],
  ['drivers that are fetched by their own names', setup],
  ['files for a server whose services are looked at', fileServer],
  ['questions of an inventory to the management of all hosts', inventory],
  ['peers that have made their own certificates', peers],
  ['calls for peers of an old net, most of which are gone', lostPeers],
  ['files over FTP, and a chat where chats belong', publicArchive],
  ['logins of a class by a form, and of a program that has its password', classroom],
  ['hosts all over the Internet that were reached before', branches],
  ['pictures of all cameras of a house', surveillance],
  ['reports of all routers to one collector', collecting],
  ['music for callers who wait', waitingLine],
  ['questions to game servers, of which some are gone', serverList],
  ['calls for the rest of a file, most of them in vain', fileSharing],
  ['files over FTP, each at a port of its own', passiveFiles],
  ['attempts of two browsers to reach each other', videoCall],
  ['pages over HTTP/3, also where a firewall lets it not out', modernPages],
  ['pages without those who count visitors', withoutTrackers],
  ['traceroutes', traceroute],
])('%s are no attack', async (_, habit) => {
  const often = (scene: Scene): void => {
    for (let i = 0; i < 8; i += 1) habit(scene, scene.beganUs + i * 90e6);
  };
  const office = { ...scenarioNamed('coffee-break'), make: often };
  expect((await judgeVariant(office, 'test', 21, false)).incidents).toEqual([]);
});

test('a service in its busiest minute, and one that is away, are not under attack', async () => {
  for (const variant of [1, 2, 3, 4, 5, 6]) {
    const { incidents } = await judgeVariant(
      scenarioNamed('rush-hour'),
      'development',
      variant,
      false,
    );
    expect(incidents).toEqual([]);
  }
});

test('an office with its monitoring, backups and traceroutes accuses nobody', async () => {
  const office = scenarioNamed('coffee-break');
  expect(make(office, 'test', 21).packets.length).toBeGreaterThan(5_000);
  expect((await judgeVariant(office, 'test', 21, false)).incidents).toEqual([]);
});

test.each(EXPLOITS)('one attempt to break into a web server is reported: %s', async (kind) => {
  const { incidents, rightS } = await judgeVariant(scenarioNamed(`web-${kind}`), 'test', 21, false);
  expect(rightS).toBeLessThan(5);
  expect(incidents.map(({ threat, action }) => [threat, action])).toEqual([['malware_c2', 'none']]);
});

test('a host that gives a command line to whom it has called is reported', async () => {
  expect(await afterS(scenarioNamed('reverse-shell'))).toBeLessThan(5);
});

test('who writes about attacks, or asks a console in SQL, attacks nobody', async () => {
  expect((await judgeVariant(scenarioNamed('attack-words'), 'test', 21, false)).incidents).toEqual(
    [],
  );
});
