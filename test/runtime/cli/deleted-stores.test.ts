import { copyFileSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openStore } from '#native/store.ts';
import { watchStores } from '#runtime/cli/deleted-stores.ts';
import { launchCybermesh, temporaryFolder } from '#test/kit/node/processes.ts';

/** The data folder is a symbolic link, as under systemd. */
const watched = () => {
  const made = temporaryFolder();
  const at = (name: string) => path.join(made.path, name);
  mkdirSync(at('data'));
  symlinkSync(at('data'), at('link'));
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const lines: string[] = [];
  const unwatch = watchStores(at('link'), ({ level, text }) => lines.push(`${level} ${text}`));
  onTestFinished(() => {
    vi.useRealTimers();
    made.remove();
  });
  const open = (name: string) => {
    const store = openStore(at(name), { migrations: ['CREATE TABLE notes (text)'] });
    onTestFinished(store.close);
    return store;
  };
  return { at, open, lines, unwatch };
};

test('stores that are deleted or replaced while they are open are named, each once', () => {
  const { at, open, lines } = watched();
  for (const name of ['bus/bus.sqlite', 'position.db', 'safety.sqlite']) open(`link/${name}`);
  rmSync(at('data/bus'), { recursive: true });
  rmSync(at('data/position.db-wal'));
  vi.advanceTimersByTime(10_000);
  copyFileSync(at('data/safety.sqlite'), at('backup'));
  renameSync(at('backup'), at('data/safety.sqlite'));
  vi.advanceTimersByTime(60_000);
  expect(lines).toEqual([
    expect.stringMatching(/^error .* replaced bus\/bus.sqlite, position.db in \S+link: .*Restart/),
    expect.stringMatching(/^error .* replaced safety.sqlite in /),
  ]);
});

test('a store that is open, was closed first or belongs to another folder is not named', () => {
  const { at, open, lines, unwatch } = watched();
  open('data/open.sqlite');
  open('data/closed.sqlite').close();
  open('data-2/other.sqlite');
  rmSync(at('data/closed.sqlite'));
  rmSync(at('data-2/other.sqlite'));
  unwatch();
  expect(lines).toEqual([]);
});

test('a node whose bus was deleted says so before it stops', async () => {
  const made = temporaryFolder();
  onTestFinished(made.remove);
  const [file, dataDir] = [path.join(made.path, 'bus.yaml'), path.join(made.path, 'data')];
  const children = [{ name: 'bus', actor: 'bus', config: { driver: 'embedded' } }];
  const supervise = { strategy: 'one_for_one', children };
  const topology = { node: { name: 'bus', dataDir }, genesis: { create: true }, supervise };
  writeFileSync(file, JSON.stringify(topology));
  const node = launchCybermesh(['start', file]);
  await node.saw(/every actor runs/);
  rmSync(path.join(dataDir, 'bus/bus.sqlite'));
  node.signal('SIGINT');
  expect((await node.done).stdout).toMatch(/"level":"error".*deleted or replaced bus\/bus.sqlite/);
});
