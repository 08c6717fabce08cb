import { firstValueFrom, lastValueFrom, of, take, toArray } from 'rxjs';
import { expect, test } from 'vitest';
import type { TreeNode } from '#runtime/actor.ts';
import { openScreen } from '#runtime/live/screen.ts';
import { startLines } from '#runtime/live/start-view.ts';
import { statusLines } from '#runtime/live/status-view.ts';
import { frames, snapshots } from '#runtime/live/stream.ts';
import { reading, sampleSnapshot } from '#test/kit/actors/snapshots.ts';

const header = {
  node: 'local',
  topology: 'config/local.yaml',
  startedAtMs: 0,
  api: 'http://127.0.0.1:8080/api/v1',
  source: 'synthetic traffic (made up)',
};

test('the status shows stages with rates, height, roots, restarts, notices and the API', () => {
  const before = sampleSnapshot({
    atMs: 9_000,
    readings: [
      { path: 'features', actor: 'features', metrics: reading({ counters: { stage_flows: 400 } }) },
    ],
  });
  const text = statusLines(header, sampleSnapshot(), before, 120).join('\n');
  expect(text).toContain('up 00:00:10');
  expect(text).toContain('1,000');
  expect(text).toContain('600/s');
  expect(text).toContain('height 9   view 12   proposals 9   view changes 0   commit p50 25 ms');
  expect(text).toContain('v1 aa11  v2 aa11');
  expect(text).toContain('restarts 2   dead letters 2   v2.executor (running, 2x)');
  expect(text).toContain('00:00:00 UTC policy: drop 10.0.0.1');
  expect(text).toContain('http://127.0.0.1:8080/api/v1');
});

test('packets and open flows are shown until the first flow has ended', () => {
  const inputAt = (counters: Record<string, number>): string | undefined => {
    const metrics = reading({ counters, gauges: { flows_open: 56 } });
    const now = sampleSnapshot({ readings: [{ path: 'features', actor: 'features', metrics }] });
    return statusLines(header, now, undefined, 120)[1];
  };
  const source = 'input  synthetic traffic (made up)';
  expect(inputAt({})).toBe(source);
  expect(inputAt({ packets: 1_234 })).toBe(`${source}: 1,234 packets, 56 flows under way`);
  expect(inputAt({ packets: 1_300, stage_flows: 1 })).toBe(source);
});

const actor = (path: string, state: TreeNode['state'], waitsFor = ''): TreeNode => ({
  ...{ name: path.split('.').at(-1)!, path, kind: 'actor', actor: path, thread: 0, state },
  ...{ restarts: 0, messages: 0, facts: { waits_for: waitsFor } },
});

const treeOf = (children: readonly TreeNode[]): TreeNode => ({
  ...{ name: 'root', path: '', kind: 'supervisor', state: 'starting', restarts: 0, messages: 0 },
  children,
});

test('the view says why a validator commits nothing', () => {
  const replica = { ...actor('v1.replica', 'running'), facts: { stalled: 'it has no quorum' } };
  const now = sampleSnapshot({ tree: treeOf([replica]) });
  expect(statusLines(header, now, undefined, 120)).toContain(
    'v1 commits nothing: it has no quorum',
  );
});

test('a node that starts names the actors that it waits for, and what those wait for that run', () => {
  const tree = treeOf([
    actor('bus', 'running'),
    actor('v1.replica', 'starting'),
    actor('v1.executor', 'starting'),
    actor('persistence', 'running', 'its database'),
    actor('api', 'starting'),
  ]);
  expect(startLines(tree, 30)).toEqual([
    'starting: 2 of 5 actors run; not yet',
    '  v1 (replica, executor), api',
    'persistence waits for its database',
  ]);
  expect(startLines(tree, 20).slice(1, 3)).toEqual(['  v1 (replica,', '  executor), api']);
  expect(startLines(treeOf([actor('bus', 'running')]), 30)).toEqual([]);
});

test('no line is wider than the terminal, and text from traffic cannot steer it', () => {
  const lines = statusLines(header, sampleSnapshot(), undefined, 40);
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(40);
  expect(lines.join('')).not.toContain('\u001b');
});

/** A line of the block must take one row however wide it is, while the text above it may wrap. */
const unwrapped = (text: string): string => `\u001b[?7l${text}\u001b[?7h\u001b[?25h`;

test('the screen draws in place, keeps what is written above and gives the cursor back', () => {
  const written: string[] = [];
  const screen = openScreen({ write: (text) => written.push(text), columns: 81, rows: 3 });
  screen.draw(['a', 'b', 'c']);
  expect(written.at(-1)).toBe(`\u001b[?25l${unwrapped('a\nb\n')}`);
  screen.draw(['d']);
  expect(written.at(-1)).toBe(`\u001b[?25l\r\u001b[2A\u001b[J${unwrapped('d\n')}`);
  screen.above('note');
  expect(written.at(-1)).toBe(`\u001b[?25l\r\u001b[1A\u001b[Jnote\n${unwrapped('d\n')}`);
  expect(screen.width()).toBe(80);
});

test('a paused terminal gets no frames, and only a bounded number of messages', () => {
  const written: string[] = [];
  const out = { write: (text: string) => written.push(text), writableLength: 1 };
  const screen = openScreen(out);
  screen.draw(['stale']);
  screen.above('kept');
  out.writableLength = 2 << 20;
  screen.above('dropped');
  out.writableLength = 0;
  screen.draw(['a']);
  screen.draw(['b']);
  expect(written).toEqual([
    expect.stringContaining('kept'),
    expect.stringContaining('paused: 1'),
    expect.not.stringContaining('paused'),
  ]);
});

test('a snapshot that fails is left out; the next one comes', async () => {
  let calls = 0;
  const take1 = async () => {
    calls++;
    if (calls === 1) throw new Error('late');
    return sampleSnapshot({ atMs: calls });
  };
  const first = await firstValueFrom(snapshots(take1, 1));
  expect(first.atMs).toBe(2);
});

test('no snapshot is asked for while one is awaited', async () => {
  let open = 0;
  let most = 0;
  const slow = async () => {
    most = Math.max(most, ++open);
    await new Promise((resolve) => setTimeout(resolve, 20));
    open--;
    return sampleSnapshot();
  };
  await lastValueFrom(snapshots(slow, 1).pipe(take(3)));
  expect(most).toBe(1);
});

test('a frame holds an earlier snapshot to count rates from', async () => {
  const source = of(...[1, 2, 3, 4, 5, 6, 7, 8].map((atMs) => sampleSnapshot({ atMs })));
  const all = await lastValueFrom(frames(source).pipe(toArray()));
  expect(all.map(({ now, before }) => [now.atMs, before?.atMs])).toEqual([
    [1, undefined],
    [2, 1],
    [3, 1],
    [4, 1],
    [5, 1],
    [6, 1],
    [7, 2],
    [8, 3],
  ]);
});

test('a narrow terminal shows every stage with its count and rate', () => {
  const wordsAt = (width: number): string[] => {
    const text = statusLines(header, sampleSnapshot(), undefined, width).join('\n');
    return text.split('\n\n')[1]!.trim().split(/\s+/).sort();
  };
  expect(wordsAt(120)).toContain('acked');
  for (const width of [79, 40, 20]) expect(wordsAt(width)).toEqual(wordsAt(120));
});
