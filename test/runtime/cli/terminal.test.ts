import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';
import { monotonicMs } from '#native/clock.ts';
import { inWords } from '#runtime/cli/launch.ts';
import { liveDisplay, SOURCE_ENDED } from '#runtime/cli/session.ts';
import { statusText } from '#runtime/cli/status.ts';
import { terminal } from '#runtime/cli/terminal.ts';
import { viewHeader } from '#runtime/cli/view-header.ts';
import { statusLines } from '#runtime/live/status-view.ts';
import { loadTopology } from '#runtime/topology/load.ts';
import { actorNode, sampleSnapshot } from '#test/kit/actors/snapshots.ts';
import { ROOT } from '#test/kit/node/processes.ts';

const HOSTILE = 'a\u001b[2Jb\u009b2Jc\rd\u202Ee';

const recorder = (): { readonly written: string[]; readonly write: (text: string) => void } => {
  const written: string[] = [];
  return { written, write: (text) => void written.push(text) };
};

test('no command lets a text steer the terminal, and JSON and CSV keep their meaning', () => {
  const out = recorder();
  const io = terminal({ out, err: out }, false);
  io.err(HOSTILE);
  io.out(JSON.stringify([HOSTILE]));
  io.out('a,\tb\r\nc,d\r\n');
  const [text, json = '', csv] = out.written;
  expect(text).toBe('a\\u001b[2Jb\\u009b2Jc\\u000dd\\u202ee\n');
  expect(json).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(json)).toEqual([HOSTILE]);
  expect(csv).toBe('a,\tb\r\nc,d\r\n');
});

test('a warning above the live view steers no terminal and shows no password', async () => {
  const out = recorder();
  const header = { node: 'n', topology: 't', startedAtMs: 0, api: '', source: '' };
  const never = (): Promise<never> => Promise.reject(new Error('not started yet'));
  const display = liveDisplay(out, () => header, never);
  display.say({ level: 'warn', actor: 'x', text: `${HOSTILE} pg://me:hunter2@db`, fields: {} });
  await display.close();
  expect(out.written[0]).toContain('warn x: a\\u001b[2Jb\\u009b2Jc\\u000dd\\u202ee pg://me:***@db');
});

test('while a node stops at the end of its source, the live view fits 80 columns', async () => {
  const out = recorder();
  const header = { node: 'n', topology: 't', startedAtMs: 0, api: '', source: '' };
  const display = liveDisplay(
    out,
    () => header,
    async () => sampleSnapshot(),
  );
  display.stopping(SOURCE_ENDED);
  await expect.poll(() => out.written[0]).toContain('Ctrl-C again');
  await display.close();
  const lines = stripVTControlCharacters(out.written[0]!).split('\n');
  expect(lines.filter(({ length }) => length >= 80)).toEqual([]);
});

test('the uptime of the live view does not follow a clock that is set', async () => {
  const out = recorder();
  const header = { node: 'n', topology: 't', startedAtMs: monotonicMs(), api: '', source: '' };
  const fiveHoursLater = async () => sampleSnapshot({ atMs: header.startedAtMs + 5 * 3_600_000 });
  await liveDisplay(out, () => header, fiveHoursLater).close();
  expect(out.written.join('')).toContain('up 00:');
});

test('a notice or a fact adds no line of its own to the status', () => {
  const deadLetters = { total: 0, byReason: {}, newest: [] };
  const text = 'x\nstate         forged';
  const shown = statusText(
    { node: 'n', pid: 1, state: 'running', uptimeS: 2, deadLetters, facts: {} },
    actorNode('enforcer', { facts: { brake: text } }),
    [{ atMs: 0, path: 'enforcer', topic: 'policy', text }],
  );
  expect(shown.match(/^state /gm)).toHaveLength(1);
});

test('the error with which a node ends shows no password', () => {
  expect(inWords('cannot reach pg://me:hunter2@db')).toBe('cannot reach pg://me:***@db');
});

test('the live view names an API on an IPv6 address before that listens', async () => {
  const set = ['api.host=::1', 'api.port=9441'];
  const topology = await loadTopology(path.join(ROOT, 'config/local.yaml'), { set });
  if (!topology.ok) throw new Error(JSON.stringify(topology.error));
  const header = viewHeader(topology.value.view, 't', 0, undefined);
  expect(statusLines(header, sampleSnapshot(), undefined, 120)).toContain(
    'dashboard  http://[::1]:9441/   API  http://[::1]:9441/api/v1',
  );
});
