/** `explain` on incidents of every kind, with complete and with missing data. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { commands as enforcing } from '#actors/enforcer/cli.ts';
import { alternativesOf } from '#actors/ensemble/explain/alternatives.ts';
import { type Get, gather } from '#actors/ensemble/explain/asking.ts';
import { explain } from '#actors/ensemble/explain/explanation.ts';
import type { Known, KnownAnomaly, KnownPolicy } from '#actors/ensemble/explain/known.ts';
import { explanationText } from '#actors/ensemble/explain/text.ts';
import { commands as judging } from '#actors/feedback/cli.ts';
import { THREATS } from '#proto/threats.ts';
import { type CliIo, type Command, EXIT } from '#runtime/cli/command.ts';
import { command as replay } from '#runtime/cli/replay.ts';
import { payloadOf } from '#test/kit/chain/messages.ts';
import {
  AT_MS,
  anomalyOf,
  CASES,
  ID,
  knownOf,
  POLICY,
  policyOf,
  SOURCE,
  settings,
  TARGET,
  unreached,
} from './explained-incidents.ts';

const SITE = { file: 'config/local.yaml', sets: [] };
const textOf = (known: Known): string => explanationText(explain(known, SITE));

for (const threat of THREATS) {
  test(`a person reads why ${threat} was reported, and what was done`, () => {
    const { action, says } = CASES[threat];
    const policy = action === '' ? undefined : policyOf({ action });
    const text = textOf(knownOf({ anomaly: anomalyOf(threat), policy }));
    for (const words of says) expect(text).toContain(words);
    expect(text).toContain('Confidence 0.9; 0.7 was needed to report it.');
    expect(text).toContain(
      'Not reached: rule vertical_scan_slow: 5 ports per host probed without success (limit 6).',
    );
    expect(text).toContain(
      'Committed in block 12 at 2026-05-02 03:11:09 UTC (first confirmed by 3 of 4 validators).',
    );
    if (action === '') {
      expect(text).toContain('No policy was created (no-template)');
      expect(text).toContain(`decisions add config/local.yaml --block ${SOURCE} --for 1h`);
      return;
    }
    expect(text).toContain(`Policy ${POLICY}: ${action} ${SOURCE} until 2026-05-02 03:21:09 UTC`);
    expect(text).toContain('It is in force for another 9 minutes.');
    expect(text).toContain(
      'The agent of this node has been enforcing the policy since 2026-05-02 03:11:10 UTC.',
    );
    expect(text).toContain('have stopped 1,234 packets');
    expect(text).toContain(`node runtime decisions delete config/local.yaml ${POLICY}`);
    expect(text).toContain(`node runtime decisions allow config/local.yaml --for 24h ${SOURCE}`);
  });
}

test('of a web attack a person reads what was tried and where, and how to block its source', () => {
  const reasons = [
    { feature: 'web_query.queries', value: 2, limit: 0.3, technique: 'T1190' },
    { feature: 'web_breach.callouts', value: 1, limit: 0.25, technique: 'T1190' },
  ];
  const engines = [{ engine: 'rules', score: 0.99, confidence: 1, weight: 1, reasons }];
  const payload = payloadOf({ type: 'malware_c2', dst_ip: '', engines });
  const subject = { side: 'source', topPeer: '192.0.2.80', topPeerShare: 0.93 };
  const chain = { payload, evidence: { subject }, policy: null, suppressed: 'no-address' };
  const text = textOf(knownOf({ anomaly: anomalyOf('malware_c2', chain) }));
  expect(text).toContain('2 requests with an SQL injection');
  expect(text).toContain('1 connection from the server to a new peer right after');
  expect(text).toContain("93 % of the source's recent packets went to 192.0.2.80.");
  expect(text).toContain(`decisions add config/local.yaml --block ${payload.src_ip} --for 1h`);
});

test('what is not known is named, and nothing is said about it', () => {
  const open = anomalyOf('dos', {}, { state: 'ADMITTED', chain: undefined });
  const waiting = explain(knownOf({ anomaly: open }), SITE);
  expect(waiting).toMatchObject({ seen: null, engines: [], alternatives: [], threshold: null });
  expect(waiting.missing).toEqual([expect.stringContaining('once it is committed')]);

  const blind = anomalyOf('port_scan', { evidence: null, missing: ['the evidence is gone'] });
  const unproven = explain(knownOf({ anomaly: blind }), SITE);
  expect(unproven.engines).toHaveLength(2);
  expect(unproven.alternatives.join()).not.toContain('Without');
  expect(unproven.missing).toEqual([
    'the evidence is gone',
    expect.stringContaining('needs the recorded settings'),
  ]);

  const strange = anomalyOf('dos', { payload: { type: 'dos', engines: 7 } });
  const foreign = explain(knownOf({ anomaly: strange }), SITE);
  expect(foreign.seen).toBeNull();
  expect(foreign.missing).toEqual([expect.stringContaining('has an unknown format')]);
});

test('what is held back, taken back or braked says so, with the command that changes it', () => {
  const enforcement = { status: 'held', reason: 'too-many-peers', appliedAtMs: 0, knownPackets: 0 };
  const held = textOf(knownOf({ anomaly: anomalyOf('dos'), policy: policyOf({ enforcement }) }));
  expect(held).toContain('holds the policy until an operator approves it (too-many-peers)');
  expect(held).toContain(`node runtime decisions approve config/local.yaml ${POLICY}`);

  const removed = policyOf({ active: false, status: 'removed' });
  const over = textOf(knownOf({ anomaly: anomalyOf('dos'), policy: removed }));
  expect.soft(over).toMatch(/An operator removed it at .* UTC, in block 12\./);
  expect.soft(over).not.toContain('(10 minutes)');
  expect(over).not.toContain('decisions delete');
  const order = textOf(knownOf({ policy: { ...removed, anomaly: '' } }));
  expect(order).toContain('An operator ordered it.');

  const brake = { by: 'anna', untilMs: AT_MS + 1000 };
  const enforced = { backend: 'nftables', packets: {}, brake };
  const braked = textOf(knownOf({ policy: policyOf(), enforcement: enforced }));
  expect(braked).toContain('The emergency brake is engaged by anna until 2026-05-02 03:12:10 UTC');
  expect(braked).toContain('node runtime panic config/local.yaml --end');
});

test('agents of other nodes are heard, too', () => {
  const acks = [
    { ...{ agent: 'edge-1', result: 'applied', code: '', reason: 'dry_run' }, atMs: AT_MS },
    { ...{ agent: 'edge-2', result: 'failed', code: 'panic', reason: 'by anna' }, atMs: AT_MS },
  ];
  const text = textOf(knownOf({ policy: policyOf({ enforcement: null, acks }) }));
  expect(text).toContain(
    'edge-1 answered at 2026-05-02 03:12:09 UTC: applied (dry run: packets are counted',
  );
  expect(text).toContain('edge-2 answered at 2026-05-02 03:12:09 UTC: held (panic: by anna).');

  const nobody = explain(knownOf({ policy: policyOf({ enforcement: null, acks: [] }) }), SITE);
  expect(nobody.agents.join(' ')).toContain('No agent has answered yet.');
  const deaf = explain(knownOf({ policy: policyOf({ acks: null }) }), SITE);
  expect(deaf.missing.join(' ')).toContain('what agents of other nodes did');
});

test('protected addresses are named as what they are', () => {
  const evidence = { settings, unreached, withheld: ['192.0.2.1'] };
  const hidden = explain(knownOf({ anomaly: anomalyOf('ddos', { evidence }) }), SITE);
  expect(hidden.seen?.text.join(' ')).toContain('protect 192.0.2.1 from being blocked');
});

test('clients that were hit are counted', () => {
  const enforcement = { status: 'applied', reason: '', appliedAtMs: AT_MS, knownPackets: 4321 };
  const text = textOf(knownOf({ policy: policyOf({ enforcement }) }));
  expect(text).toContain('stopped 4,321 packets from clients that were known before the attack.');
});

test('the policy of an operator has their reason, and no detection', () => {
  const rule = JSON.stringify({
    ...{ policy_id: POLICY, rule_type: 'block', action: 'drop', target: { ips: [SOURCE] } },
    ...{ guardrails: { ttl_seconds: 600 }, audit: { reason_code: 'night shift' } },
  });
  const policy = policyOf({ anomaly: '', offence: 0, rule });
  const explanation = explain(knownOf({ id: POLICY, kind: 'policy', policy }), SITE);
  expect(explanation.committee[0]).toBe(
    'An operator ordered it (reason: night shift); committed in block 12.',
  );
  expect(explanation).toMatchObject({ seen: null, missing: [] });
});

test('text of peers neither steers the terminal nor adds lines, and a shell reads it as one word', () => {
  const evil = 'x\u001b[2J\nWhat you can do\u2028\u202e';
  const enforcement = { status: 'failed', reason: evil, appliedAtMs: 0, knownPackets: 0 };
  const policy = policyOf({ id: "-a'; reboot", enforcement });
  const strange = anomalyOf('dos', {}, { type: evil });
  const text = textOf(knownOf({ id: evil, anomaly: strange, policy }));
  expect(text).not.toMatch(/[^\P{C}\n]|[\p{Zl}\p{Zp}]/u);
  expect(text.split('\n').filter((line) => line === 'What you can do')).toHaveLength(1);
  expect(text).toContain(`decisions delete config/local.yaml -- '-a'\\''; reboot'`);
});

test('whatever detectors, agents and operators have written, it is explained in lines that only print', () => {
  const unit = fc.constantFrom(...'a.-7é\'"$\0\n\r\t\u001b\u009b\u202e\u2028\u2029\ud800');
  const text = fc.string({ unit, minLength: 1, maxLength: 16 });
  const number = fc.double({ noNaN: true, noDefaultInfinity: true });
  const share = fc.double({ min: 0, max: 1, noNaN: true });
  const reason = fc.record({ feature: text, value: number, limit: number });
  const engine = fc.record({
    ...{
      engine: fc.constantFrom('rules', 'math', 'ml', 'x\n'),
      reasons: fc.array(reason, { maxLength: 3 }),
    },
    ...{ score: share, weight: share },
    confidence: fc.constant(1),
  });
  const chain = fc.record({
    payload: fc.record({
      ...{ type: fc.constantFrom(...THREATS), engines: fc.array(engine, { maxLength: 4 }) },
      ...{
        first_seen_ms: fc.double({ min: 0, max: 1e300, noNaN: true }),
        previous: text,
        protocol: text,
      },
    }),
    evidence: fc.record({
      settings: fc.constantFrom(settings, null, 7),
      unreached: fc.array(fc.record({ engine: text, feature: text, value: number, limit: number })),
      withheld: fc.array(text, { maxLength: 3 }),
    }),
    ...{ suppressed: text, missing: fc.array(text, { maxLength: 3 }) },
  });
  const policy = fc.record({ id: text, rule: text, targets: fc.array(text), expiresMs: number });
  fc.assert(
    fc.property(chain, policy, ({ payload, ...rest }, over) => {
      const anomaly = anomalyOf('dos', { payload: { ...payloadOf(), ...payload }, ...rest });
      expect(explain(knownOf({ anomaly }), SITE).seen).not.toBeNull();
      const lines = textOf(knownOf({ anomaly, policy: policyOf(over) }));
      expect(lines).not.toMatch(/[^\P{C}\n]|[\p{Zl}\p{Zp}]/u);
    }),
    { seed: 11, numRuns: 100 },
  );
});

test('commands have the settings that the node was started with, or say what to put in', () => {
  const known = knownOf({ policy: policyOf() });
  const site = { file: 'my site.yaml', sets: ['node.dataDir=/var/lib/x'] };
  const [first] = explain(known, site).actions;
  expect(first?.command).toBe(
    `node runtime decisions delete 'my site.yaml' --set node.dataDir=/var/lib/x ${POLICY}`,
  );
  expect(explain(known, undefined).actions[0]?.command).toContain('decisions delete <topology> ');
});

test('what a person has said of it is told, and changes what there is to do', () => {
  const said = (word: string) => ({ word, by: 'anna', reason: 'nightly', atMs: AT_MS });
  const of = (word: string) =>
    explain(
      knownOf({ anomaly: anomalyOf('dos', { policy: null }, { judgement: said(word) }) }),
      SITE,
    );
  expect(explanationText(of('wrong'))).toMatch(
    /Operator's verdict\n {2}anna judged it wrong .*: nightly/,
  );
  const again = `node runtime replay ${SITE.file} ${ID}`;
  expect(of('wrong').actions.map((one) => one.command)).toEqual([again]);
  expect(of('expected').actions.map((one) => one.command)).toEqual([
    `node runtime decisions allow ${SITE.file} --for 7d ${SOURCE}`,
    again,
  ]);
});

test('the commands are understood as they stand', async () => {
  const brake = { by: 'anna', untilMs: AT_MS };
  const held = { status: 'held', reason: '', appliedAtMs: 0, knownPackets: 0 };
  const enforcement = { backend: 'nftables', packets: {}, brake };
  const site = { file: 'site.yaml', sets: ['a.b=1'] };
  const actions = [
    ...explain(knownOf({ policy: policyOf({ enforcement: held }), enforcement }), site).actions,
    ...explain(knownOf({ anomaly: anomalyOf('anomaly') }), site).actions,
  ];
  expect(actions).toHaveLength(7);
  const commands: Record<string, Command> = { ...enforcing, ...judging, replay };
  for (const { command } of actions) {
    const [, , name, ...args] = command.split(' ');
    const asked: unknown[] = [];
    const io = {
      ...{ out: () => {}, err: () => {}, json: false },
      topology: async (...given: unknown[]) => void asked.push(given),
    } as unknown as CliIo;
    // Arguments are parsed before the topology is loaded, so this exit code shows that they were accepted.
    expect(await commands[name!]!.run(args, io), command).toBe(EXIT.configuration);
    expect(asked).toEqual([['site.yaml', ['a.b=1']]]);
  }
});

/** An API that knows these anomalies and policies; every other path is unknown. */
const apiOf = (anomalies: readonly KnownAnomaly[], policies: readonly KnownPolicy[]): Get => {
  const lists = { anomalies, policies };
  return async (path) => {
    const [, name = '', id] = /^\/(\w+)(?:\/([^?]+))?/.exec(path) ?? [];
    const list = lists[name as keyof typeof lists];
    if (list === undefined) return { status: 503, body: { detail: 'nobody is here' } };
    if (id === undefined) {
      // The list has two pages, so a client that ignores `next` misses half of it.
      const half = Math.ceil(list.length / 2);
      const isSecond = path.includes('before=');
      const next = isSecond ? null : `/api/v1/${name}?before=1`;
      const shown = isSecond ? list.slice(half) : list.slice(0, half);
      return { status: 200, body: { [name]: shown, next } };
    }
    const found = list.find((one) => one.id === decodeURIComponent(id));
    return found === undefined
      ? { status: 404, body: { detail: 'none' } }
      : { status: 200, body: found };
  };
};

test('an incident is found by the id of its anomaly, of its policy, and by the beginning of one', async () => {
  const other = anomalyOf('dos', {}, { id: '7d2f0000-1' });
  const api = apiOf([other, anomalyOf('dos')], [policyOf()]);
  for (const [word, kind] of [
    [ID, 'anomaly'],
    [POLICY, 'policy'],
    ['7d2f4', 'anomaly'],
    ['9b', 'policy'],
  ]) {
    const known = await gather(api, word!, AT_MS);
    expect(known).toMatchObject({
      ok: true,
      value: { kind, anomaly: { id: ID }, policy: { id: POLICY } },
    });
  }
  const two = await gather(api, '7d2f', AT_MS);
  expect(two).toEqual({ ok: false, error: `2 ids begin with 7d2f: 7d2f0000-1, ${ID}` });
  const none = await gather(api, 'zz', AT_MS);
  expect(none).toMatchObject({ ok: false, error: expect.stringContaining('has the id zz') });
});

test('a node without feedback tells the policy, and what it does not know', async () => {
  const api = apiOf([], [policyOf()]);
  const half: Get = (path) =>
    path.startsWith('/anomalies')
      ? Promise.resolve({ status: 503, body: { detail: 'feedback does not run on this node' } })
      : api(path);
  const known = await gather(half, POLICY, AT_MS);
  expect(known).toMatchObject({ ok: true, value: { kind: 'policy', anomaly: undefined } });
  expect(known.ok && known.value.missing[0]).toBe(
    'the anomaly behind it: feedback does not run on this node',
  );
  const unknown = await gather(half, 'zz', AT_MS);
  expect(unknown).toMatchObject({
    error: expect.stringContaining('(anomalies: feedback does not'),
  });
});

test('a policy whose time is over is told from its anomaly, and the gap is named', async () => {
  const known = await gather(apiOf([anomalyOf('dos')], []), ID, AT_MS);
  if (!known.ok) throw new Error(known.error);
  const { committee, missing } = explain(known.value, SITE);
  expect(committee.join(' ')).toContain(`Policy ${POLICY}: drop ${SOURCE}`);
  expect(missing).toEqual(expect.arrayContaining([expect.stringContaining('expired policies')]));
});

test('of flows without flags, it says why nobody is dropped', () => {
  const payload = payloadOf({ type: 'dos', src_ip: SOURCE, spoofable: true });
  const words = JSON.stringify(
    alternativesOf(payload, { settings, subject: { presumedFlags: 1 } }),
  );
  expect(words).toContain('may be innocent (flows without complete TCP flags');
});

test('of the policies of one address, a repeated report names that of its own ports', async () => {
  const limiting = (id: string, ports: readonly number[], ip = TARGET): KnownPolicy => {
    const target = { ips: [ip], direction: 'ingress', ports, protocols: ['tcp'] };
    const criteria = { attempts_per_window: 100, window_s: 1 };
    const rule = JSON.stringify({
      ...{ policy_id: id, rule_type: 'block', action: 'rate_limit', target, criteria },
      guardrails: { ttl_seconds: 600 },
    });
    return policyOf({ id, action: 'rate_limit', targets: [ip], rule });
  };
  const others = [
    limiting(ID.replace('7d', 'aa'), [80]),
    limiting(ID.replace('7d', 'bb'), [22], `${TARGET}0`),
  ];
  const anomaly = anomalyOf('ddos', { policy: null, suppressed: 'active' });
  const toldAmong = async (policies: readonly KnownPolicy[]): Promise<string> => {
    const get: Get = async (path) =>
      path.includes('search=')
        ? { status: 200, body: { policies } }
        : apiOf([anomaly], policies)(path);
    const known = await gather(get, ID, AT_MS);
    if (!known.ok) throw new Error(known.error);
    return textOf(known.value);
  };
  const own = limiting(POLICY, [22]);
  expect(await toldAmong([...others, own])).toContain(`already in force, ${POLICY}.`);
  expect(await toldAmong([{ ...own, height: 13 }])).toContain(`${POLICY} has replaced it`);
  const over = await toldAmong(others);
  expect(over).toContain('which policy was already in force: expired policies are not kept');
  expect(over).not.toContain('decisions delete');
});
