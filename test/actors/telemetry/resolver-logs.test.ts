/** The logs of resolvers through their reader and the whole chain of detection. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { config, type LogConfig } from '#actors/telemetry/config.ts';
import { logReading } from '#actors/telemetry/logs/reading.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { isRoot } from '#test/kit/test-run/skips.ts';
import { judgedLog, logFolder, writeLogs } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';
import { nameChannel, nameFlood, nameLookups, nameSearch } from '#test/lab/names.ts';
import {
  type Lookup,
  lookupsIn,
  RESOLVER_LOGS,
  type ResolverLog,
  resolverLogOf,
  resolverOf,
} from '#test/lab/resolvers.ts';
import { scenarioNamed, seedOf } from '#test/lab/scenarios.ts';
import { newScene, type Scene } from '#test/lab/scene.ts';

const lookupsOf = (make: (scene: Scene) => void): readonly Lookup[] => {
  const scene = newScene(
    seedOf('development', 'resolver-logs', 1),
    scenarioNamed('name-channel').views,
  );
  make(scene);
  return lookupsIn(scene.packets);
};

const ORDINARY = lookupsOf((scene) => nameLookups(scene, 3_700));
const CHANNEL = lookupsOf(nameChannel).slice(0, 350);
const SEARCH = lookupsOf(nameSearch)
  .slice(0, 60)
  .map((one) => ({ ...one, client: '10.9.0.7' }));

/** Whom the incidents name, and for what. */
const accusedIn = async (log: string): Promise<readonly string[]> => {
  const { incidents, counters } = await judgedLog('dns', { 'query.log': log });
  expect(counters).not.toHaveProperty('rows_malformed');
  return [...new Set(incidents.map((one) => `${one.type} ${one.src_ip} > ${one.dst_ip}`))].sort();
};
const c2 = (...attacks: readonly (readonly Lookup[])[]): readonly string[] =>
  attacks.map(([first]) => `malware_c2 ${first!.client} > `).sort();

describe.each(Object.keys(RESOLVER_LOGS) as ResolverLog[])('%s', (log) => {
  const hasAnswers = log !== 'BIND' && log !== 'Unbound with queries';
  const found = hasAnswers ? 'a channel and a search are' : 'a channel is';
  test(`among ordinary lookups and a mail server's, ${found} found, and only the asker is named`, async () => {
    const all = [...ORDINARY, ...CHANNEL, ...SEARCH].sort((one, other) => +one.at - +other.at);
    const accused = await accusedIn(resolverLogOf(log, all));
    expect(accused).toEqual(hasAnswers ? c2(CHANNEL, SEARCH) : c2(CHANNEL));
  });
});

test('thousands of questions a second without logged answers are no flood and no scan', async () => {
  const many = lookupsOf(nameFlood).slice(0, 3_000);
  const inside = many.map((one, k) => ({ ...one, client: '10.0.0.20', port: 1_024 + k }));
  expect(await accusedIn(resolverLogOf('BIND', inside))).toEqual([]);
});

test('a log without questions says what to turn on', async () => {
  const { log } = await judgedLog('dns', {
    syslog: 'Dec 27 00:33:29 dnsmasq[98]: cleared cache\n',
  });
  expect(log).toContainEqual(expect.stringMatching(/^warn .*set log-queries in dnsmasq/));
});

test('a growing log without questions says so once, and does not wait for its rotation', async () => {
  const file = writeLogs(logFolder(), { syslog: 'Dec 27 00:33:29 msg="Question"\n'.repeat(100) });
  const settings = config.parse({ source: { kind: 'dns', path: file }, batchDelayMs: 10 });
  const warnings: string[] = [];
  const log = (level: string, text: string) => void (level === 'warn' && warnings.push(text));
  const report = { emit: () => undefined, log };
  const now = vi.fn(Date.now);
  const reading = logReading(settings.source as LogConfig, { rows: 0 }, settings, report, now);
  void reading.next();
  // Each look at the log reads the clock twice, and each line not at all.
  await vi.waitUntil(() => now.mock.calls.length > 10, { timeout: 10_000 });
  await reading.close();
  expect(warnings).toEqual([expect.stringContaining('no queries in a known format')]);
});

test('each question counts once and with its answer, over a rotation between the two and a restart', async () => {
  const folder = logFolder();
  const file = path.join(folder, 'unbound.log');
  let now = Date.now();
  const lines = Array.from({ length: 300 }, (_, k) => ({
    ...{ ...SEARCH[0]!, at: new Date(now + k * 1e3), name: `n${k}.example.org`, isLost: true },
  })).flatMap((one) => resolverLogOf('Unbound with both', [one]).split(/(?<=\n)/));
  const seen: (readonly [hash: number, lost: number])[] = [];
  /** Each batch but the last one counts as judged. */
  const read = async (untilCount: number, between = (): void => undefined): Promise<void> => {
    const source = { kind: 'dns', path: file };
    const reader = await telemetryReader(folder, source, undefined, () => (now += 200));
    await reader.read(({ batch }) => {
      if (batch.shape !== 'rows') throw new Error('packets');
      if (seen.length >= untilCount) return 'stop';
      const view = recordsOf(batch.columns);
      for (let row = 0; row < batch.count; row += 1) {
        seen.push([FLOW.get.nameHash(view, row), FLOW.get.noSuchNames(view, row)]);
      }
      between();
      between = () => undefined;
      return seen.length < 300 ? 'on' : 'stop';
    });
    await reader.adapter.close?.();
  };
  writeFileSync(file, lines.slice(0, 201).join(''));
  await read(150, () => {
    renameSync(file, `${file}.1`);
    writeFileSync(file, lines.slice(201, 401).join(''));
  });
  appendFileSync(file, lines.slice(401).join(''));
  await read(300);
  expect(new Set(seen.map(([hash]) => hash)).size).toBe(300);
  expect(seen.map(([, lost]) => lost)).toEqual(Array(300).fill(1));
});

/** dnsmasq returns once it listens, and ends with the namespaces. It knows one domain, and has nobody to ask. */
const ASKING = `
ip link set lo up
for address in "$1" "$2" "$3"; do ip address add "$address" dev lo; done
dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --pid-file= --user=root --log-queries \\
  --log-facility="$PWD/log" --address="/$4/192.0.2.1" --local="/$4/" --address=/#/
dig "@$1" -b "$2" -f channel
dig "@$1" -b "$3" -f search`;

test.skipIf(!isRoot || !hasPrograms('dnsmasq', 'dig', 'ip', 'unshare'))(
  'both are found in what dnsmasq itself writes (needs root, dnsmasq, dig, ip and unshare)',
  async () => {
    const cwd = logFolder();
    for (const [file, lookups] of Object.entries({ channel: CHANNEL, search: SEARCH })) {
      writeFileSync(
        path.join(cwd, file),
        lookups.map((one) => `${one.name} ${one.type}\n`).join(''),
      );
    }
    const domain = /[^.]+\.(?:co\.uk|[^.]+)$/.exec(CHANNEL[0]!.name)![0];
    const words = [resolverOf(CHANNEL[0]!.client), CHANNEL[0]!.client, SEARCH[0]!.client, domain];
    const alone = ['--net', '--pid', '--fork', '--kill-child'];
    execFileSync('unshare', [...alone, 'sh', '-ec', ASKING, 'sh', ...words], { cwd });
    expect(await accusedIn(readFileSync(path.join(cwd, 'log'), 'utf8'))).toEqual(
      c2(CHANNEL, SEARCH),
    );
  },
);
