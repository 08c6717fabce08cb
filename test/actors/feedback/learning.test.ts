/** Stored verdicts adjust the thresholds. Each change is recorded and can be reverted. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { anomalyDetail } from '#actors/api/schemas/anomalies.ts';
import { config } from '#actors/ensemble/config.ts';
import { explain } from '#actors/ensemble/explain/explanation.ts';
import { anomalySchema } from '#actors/ensemble/explain/known.ts';
import { explanationText } from '#actors/ensemble/explain/text.ts';
import { commands } from '#actors/feedback/cli.ts';
import { openChanges } from '#actors/feedback/learning/changes.ts';
import { MIGRATIONS, STORE_FILE } from '#actors/feedback/store.ts';
import { openStore } from '#native/store.ts';
import { terminal } from '#runtime/cli/terminal.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { freshFolder } from '#test/kit/chain/executor-host.ts';
import { open, stored } from './host.ts';

const DAY_MS = 86_400_000;
const { thresholds } = config.parse({});
const configured = new TextEncoder().encode(JSON.stringify(thresholds));

/** Returns incidents with a confidence of 0.73, each from a different address unless `isOneAddress`. */
const incidents = (count: number, isOneAddress = false) =>
  Array.from({ length: count }, (_, k) =>
    stored(`i${k}`, isOneAddress ? '198.51.100.7' : `198.51.100.${k}`, 0.73),
  );

const detector = async (folder: string, judged: ReturnType<typeof incidents>) => {
  const actor = await open(join(folder, 'feedback'), ...judged);
  const say = async (word: string, atMs: number): Promise<void> => {
    for (const { id } of judged)
      await actor.ask({ kind: 'judge', id, word, by: '', reason: '' }, atMs);
  };
  const scanAt = async (atMs: number): Promise<number> => {
    const { inForce } = await actor.ask({ kind: 'thresholds', configured }, atMs);
    const all = JSON.parse(new TextDecoder().decode(inForce as Uint8Array));
    expect({ ...all, port_scan: 0 }).toEqual({ ...thresholds, port_scan: 0 });
    return all.port_scan;
  };
  return { ...actor, say, scanAt };
};

const FEEDBACK = { actor: 'feedback', path: 'feedback' };
const ENSEMBLE = { actor: 'ensemble', path: 'ensemble', config: config.parse({}) };

const detectionAt = async (actors: readonly object[], folder: string, ...args: string[]) => {
  let said = '';
  const into = {
    write: (text: string) => {
      said += text;
    },
  };
  const topology = { node: { name: 'n', dataDir: folder }, actors } as unknown as TopologyView;
  const console = { ...terminal({ out: into, err: into }, false), topology: async () => topology };
  return { code: await commands.detection.run(args, console), said };
};

const detection = (folder: string, ...args: string[]) =>
  detectionAt([ENSEMBLE, FEEDBACK], folder, ...args);

test('a threshold moves one step a day, and only that of the threat', async () => {
  const host = await detector(freshFolder(), incidents(6));
  expect(await host.scanAt(DAY_MS)).toBe(0.7);
  await host.say('wrong', DAY_MS);
  expect(await host.scanAt(DAY_MS + 1)).toBe(0.72);
  expect(await host.scanAt(2 * DAY_MS)).toBe(0.72);
  expect(await host.scanAt(2 * DAY_MS + 1)).toBe(0.74);
  expect(await host.scanAt(9 * DAY_MS)).toBe(0.74);
  await host.close();
});

test('a threshold follows the score of the engines, and the calibration the confidence that was reported', async () => {
  const capped = incidents(6).map((one) => ({ ...one, confidence: 0.75, score: 0.97 }));
  const host = await detector(freshFolder(), capped);
  await host.say('wrong', 1);
  // No raise would keep these from being reported.
  expect(await host.scanAt(2)).toBe(0.7);
  const view = anomalyDetail.parse(await host.viewOf('i0'));
  expect(view.calibration).toMatchObject({ from: 0.7, to: 0.8, judged: 6, right: 0 });
  await host.close();
});

test('a thousand reports of one address are one incident, and what is expected moves nothing', async () => {
  const storm = await detector(freshFolder(), incidents(100, true));
  await storm.say('wrong', 1);
  expect(await storm.scanAt(2)).toBe(0.7);
  expect(await storm.viewOf('i0')).not.toHaveProperty('calibration');
  await storm.close();
  const known = await detector(freshFolder(), incidents(20));
  await known.say('expected', 1);
  expect(await known.scanAt(2)).toBe(0.7);
  await known.close();
});

test('the command shows each change with its cause, and takes one back for good', async () => {
  const folder = freshFolder();
  expect(await detection(folder, 'thresholds', 'x.yaml')).toMatchObject({ code: 1 });
  const host = await detector(folder, incidents(6));
  await host.say('wrong', 1);
  await host.scanAt(2);
  const shown = await detection(folder, 'thresholds', 'x.yaml');
  expect(shown.said).toContain('port_scan    0.72 (configured: 0.7)\n');
  expect(shown.said).toContain('an engine that judges alone needs at least 0.9 ');
  expect(shown.said).toContain('port_scan 0.7 -> 0.72: at 0.74, 6 wrong and 0 right incidents');
  const reverted = await detection(folder, 'revert', 'x.yaml', '1');
  expect(reverted).toMatchObject({
    code: 0,
    said: expect.stringMatching(/0\.72 -> 0\.7: .* 1\n$/),
  });
  const later = Date.now() + 9 * DAY_MS;
  expect(await host.scanAt(later)).toBe(0.7);
  expect((await detection(folder, 'revert', 'x.yaml', '1')).said).toContain(
    'change 2 has taken it',
  );
  expect((await detection(folder, 'revert', 'x.yaml', '7')).said).toContain('there is no change 7');
  expect(await detection(folder, 'revert', 'x.yaml', 'x')).toMatchObject({ code: 2 });
  await host.say('wrong', later);
  expect(await host.scanAt(later)).toBe(0.72);
  await host.close();
});

test('a change is shown with the thresholds of its time, although the setting has changed since', async () => {
  const folder = freshFolder();
  const host = await detector(folder, incidents(6));
  await host.say('wrong', 1);
  await host.scanAt(2);
  await host.close();
  const stricter = { ...ENSEMBLE, config: config.parse({ thresholds: { port_scan: 0.8 } }) };
  const shown = async (actor: object, ...args: string[]) =>
    (await detectionAt([actor, FEEDBACK], folder, ...args)).said;
  const now = await shown(stricter, 'thresholds', 'x.yaml');
  expect(now).toContain('port_scan    0.82 (configured: 0.8)\n');
  expect(now).toContain('port_scan 0.7 -> 0.72 (configured then: 0.7): at 0.74, 6 wrong');
  expect(await shown(stricter, 'revert', 'x.yaml', '1')).toContain('port_scan 0.82 -> 0.8: ');
  expect(await shown(ENSEMBLE, 'thresholds', 'x.yaml')).toMatch(
    /0\.7 -> 0\.72: .*\n.* 0\.82 -> 0\.8 \(configured then: 0\.8\): /,
  );
  // An earlier release did not store the setting.
  const store = openStore(join(folder, 'feedback', STORE_FILE), { migrations: MIGRATIONS });
  store.statement('UPDATE threshold_changes SET configured = NULL').run();
  store.close();
  expect(await shown(ENSEMBLE, 'thresholds', 'x.yaml')).toContain('port_scan 0.72 -> 0.7: ');
});

test('a threshold that is lowered names the right incidents that it would lose', async () => {
  const folder = freshFolder();
  const host = await detector(folder, incidents(6));
  await host.say('wrong', 1);
  await host.scanAt(2);
  expect(await host.scanAt(2 + DAY_MS)).toBe(0.74);
  await host.say('right', 3 + DAY_MS);
  expect(await host.scanAt(2 + 2 * DAY_MS)).toBe(0.72);
  expect((await detection(folder, 'thresholds', 'x.yaml')).said).toContain(
    'port_scan 0.74 -> 0.72: at 0.74, 0 wrong and 6 right incidents would not have been reported',
  );
  await host.close();
});

test('changes that are all taken back leave the configured threshold, in whatever order', async () => {
  const folder = freshFolder();
  const host = await detector(folder, incidents(6));
  await host.say('wrong', 1);
  await host.scanAt(2);
  await host.scanAt(2 + DAY_MS);
  await host.say('right', 3 + DAY_MS);
  expect(await host.scanAt(2 + 2 * DAY_MS)).toBe(0.72);
  const path: number[] = [];
  // Change 3 is the lowering, and change 4 the first revert.
  for (const change of ['1', '2', '3', '4', '7']) {
    await detection(folder, 'revert', 'x.yaml', change);
    path.push(await host.scanAt(Date.now()));
  }
  expect(path).toEqual([0.7, 0.7, 0.7, 0.72, 0.7]);
  await host.close();
});

test('a month of policies that hurt clients moves nothing, and proposes a step that a person takes', async () => {
  const folder = freshFolder();
  const judged = incidents(40);
  const host = await detector(folder, judged);
  const days = Array.from({ length: 30 }, (_, day) => Date.now() + (day - 30) * DAY_MS);
  for (const atMs of days) {
    await host.hurt(
      judged.map(({ id }) => id),
      atMs,
    );
    expect(await host.scanAt(atMs)).toBe(0.7);
  }
  const shown = await detection(folder, 'thresholds', 'x.yaml');
  expect(shown.said).toContain('proposed: port_scan 0.7 -> 0.72: policies of 40 incidents hurt');
  expect(shown.said).toContain('node runtime detection accept x.yaml port_scan\n');
  expect((await detection(folder, 'thresholds', 'x.yaml', '--set', 'a.b=c d')).said).toContain(
    "node runtime detection accept x.yaml --set 'a.b=c d' port_scan\n",
  );
  expect(await detection(folder, 'accept', 'x.yaml', 'scan')).toMatchObject({ code: 2 });
  expect(await detection(folder, 'accept', 'x.yaml', 'ddos')).toMatchObject({ code: 1 });
  expect(await detection(folder, 'accept', 'x.yaml', 'port_scan')).toMatchObject({
    ...{ code: 0, said: expect.stringMatching(/^1 .* port_scan 0\.7 -> 0\.72: .* has accepted: /) },
  });
  expect(await host.scanAt(Date.now())).toBe(0.72);
  // A threshold moves at most one step a day, whether automatically or by hand.
  expect(await detection(folder, 'accept', 'x.yaml', 'port_scan')).toMatchObject({ code: 1 });
  expect(await detection(folder, 'revert', 'x.yaml', '1')).toMatchObject({ code: 0 });
  expect(await host.scanAt(Date.now() + 9 * DAY_MS)).toBe(0.7);
  await host.close();
});

test('what people have explained is no reason for a proposal, whatever its policy did', async () => {
  const folder = freshFolder();
  const judged = incidents(6);
  const host = await detector(folder, judged);
  await host.hurt(
    judged.map(({ id }) => id),
    1,
  );
  expect((await detection(folder, 'thresholds', 'x.yaml')).said).toContain('proposed');
  await host.say('expected', 2);
  expect((await detection(folder, 'thresholds', 'x.yaml')).said).not.toContain('proposed');
  await host.close();
});

test('an address counts once in a proposal, though one of its incidents was judged and another one hurt', async () => {
  const folder = freshFolder();
  const judged = incidents(3);
  const later = judged.map((one) => ({ ...one, id: `${one.id}-later` }));
  const host = await detector(folder, [...judged, ...later]);
  for (const { id } of judged) {
    await host.ask({ kind: 'judge', id, word: 'wrong', by: '', reason: '' }, 1);
  }
  await host.hurt(
    later.map(({ id }) => id),
    2,
  );
  expect((await detection(folder, 'thresholds', 'x.yaml')).said).not.toContain('proposed');
  await host.close();
});

test('a change that has been restored can be taken back again', async () => {
  const folder = freshFolder();
  const host = await detector(folder, incidents(6));
  await host.say('wrong', 1);
  await host.scanAt(2);
  const revert = async (id: string) => (await detection(folder, 'revert', 'x.yaml', id)).said;
  await revert('1');
  expect(await revert('2')).toContain('0.7 -> 0.72');
  expect(await revert('1')).toMatch(/^4 .* 0\.72 -> 0\.7: .* has taken back change 1\n$/);
  expect(await revert('1')).toContain('change 4 has taken it back already');
  expect(await revert('2')).toContain('0.7 -> 0.72');
  await host.close();
});

test('a report of harm that arrives again does not bring back a proposal that was reverted', async () => {
  const folder = freshFolder();
  const judged = incidents(6);
  const ids = judged.map(({ id }) => id);
  const host = await detector(folder, judged);
  await host.hurt(ids, 1);
  const store = openStore(join(folder, 'feedback', STORE_FILE), { migrations: MIGRATIONS });
  const changes = openChanges(store);
  expect(changes.accept('port_scan', thresholds, 'anna', 2).ok).toBe(true);
  expect(changes.revert(1, thresholds, 'anna', 3).ok).toBe(true);
  await host.hurt(ids, 4);
  expect(changes.proposals(thresholds, 2 * DAY_MS)).toEqual([]);
  store.close();
  await host.close();
});

test('an accepted change outlasts the verdicts that its proposal had weighed, but not new ones', async () => {
  const folder = freshFolder();
  const all = Array.from({ length: 40 }, (_, k) => stored(`i${k}`, `198.51.100.${k}`, 0.71));
  const ids = all.map(({ id }) => id);
  const host = await detector(folder, all);
  const confirm = async (some: readonly string[], atMs: number): Promise<void> => {
    for (const id of some)
      await host.ask({ kind: 'judge', id, word: 'right', by: '', reason: '' }, atMs);
  };
  await confirm(ids.slice(0, 2), 1);
  await host.hurt(ids.slice(2, 14), 1);
  expect(await detection(folder, 'accept', 'x.yaml', 'port_scan')).toMatchObject({ code: 0 });
  const laterMs = Date.now() + 2 * DAY_MS;
  expect(await host.scanAt(laterMs)).toBe(0.72);
  // Reports of harm do not keep the threshold raised unless somebody accepts their proposal.
  await host.hurt(ids.slice(14), laterMs);
  await confirm(ids.slice(2, 5), laterMs);
  expect(await host.scanAt(laterMs)).toBe(0.7);
  await host.close();
});

test('an address that is expected is no reason for a proposal when it is reported again', async () => {
  const folder = freshFolder();
  const judged = incidents(6);
  const later = judged.map((one) => ({ ...one, id: `${one.id}-later` }));
  await (await open(join(folder, 'feedback'), ...later)).close();
  const host = await detector(folder, judged);
  await host.say('expected', 1);
  await host.hurt(
    later.map(({ id }) => id),
    2,
  );
  expect((await detection(folder, 'thresholds', 'x.yaml')).said).not.toContain('proposed');
  await host.close();
});

test('the center of several sites shows its calibration, and says why it has no thresholds', async () => {
  const folder = freshFolder();
  const host = await detector(folder, incidents(8));
  await host.say('wrong', 1);
  await host.close();
  expect(await detectionAt([FEEDBACK], folder, 'calibration', 'x.yaml')).toEqual({
    ...{ code: 0, said: expect.stringContaining('0 of 8 were right') },
  });
  for (const actor of [FEEDBACK, ENSEMBLE]) {
    expect(await detectionAt([actor], folder, 'thresholds', 'x.yaml')).toEqual({
      ...{ code: 1, said: expect.stringContaining('uses the thresholds in its settings') },
    });
  }
});

test('an action that is not known is named, whatever it is called', async () => {
  const { code, said } = await detection(freshFolder(), 'constructor', 'x.yaml');
  expect([code, said]).toEqual([2, expect.stringContaining('unknown: constructor')]);
});

test('verdicts calibrate other incidents of that threat and confidence, in the API, explain and the command', async () => {
  const folder = freshFolder();
  const alike = stored('alike', '203.0.113.1', 0.78);
  const others = [
    { ...alike, id: 'surer', confidence: 0.99 },
    { ...alike, id: 'flood', type: 'dos' },
  ];
  await (await open(join(folder, 'feedback'), alike, ...others)).close();
  const host = await detector(folder, incidents(8));
  const shown = async () => (await detection(folder, 'calibration', 'x.yaml')).said;
  expect(await shown()).toContain('nothing is calibrated yet');
  await host.say('wrong', 1);
  expect(await shown()).toBe(
    'port_scan    confidence 0.70 to 0.80: calibrated 0.15, 0 of 8 were right\n',
  );
  for (const { id } of others) expect(await host.viewOf(id)).not.toHaveProperty('calibration');

  await host.say('expected', 2);
  const anomaly = anomalySchema.parse(anomalyDetail.parse(await host.viewOf('alike')));
  const rest = { policy: undefined, enforcement: undefined, missing: [] };
  const why = explain({ id: 'alike', kind: 'anomaly', atMs: 3, anomaly, ...rest }, undefined);
  expect(why).toMatchObject({ confidence: 0.78, calibration: { probability: 0.95 } });
  expect(explanationText(why)).toContain('is 95 %: 8 of 8 comparable incidents were right.');

  // The command `judge` writes through a connection of its own, as this one does.
  const beside = await detector(folder, incidents(3));
  await beside.say('wrong', 3);
  await beside.close();
  expect((await host.viewOf('alike')).calibration).toMatchObject({ right: 5, judged: 8 });
  await host.close();
});
