/** Pending notifications survive a restart of the actor. The store and the receiver are real. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { config } from '#actors/notify/config.ts';
import { io } from '#actors/notify/io.ts';
import type { Notice } from '#actors/notify/notice.ts';
import type { Self } from '#actors/notify/state.ts';
import { openStore } from '#native/store.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { READ_MARKS_TABLE } from '#runtime/bus/read-marks.ts';
import { main } from '#runtime/cli/dispatch.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { closeReceivers, httpReceiver, silence, status } from './receivers.ts';

const folder = temporaryFolder('cybermesh-notify-');
const secretFile = path.join(folder.path, 'secret');
writeFileSync(secretFile, 'secret');
afterEach(closeReceivers);
afterAll(() => folder.remove());

const notice: Notice = {
  ...{ id: 'n1', kind: 'incident', matter: 'm', change: 'new', severity: 5, atMs: 1 },
  ...{ text: 'a scan', facts: {} },
};

const begin = async (url: string, dataDir = folder.path) => {
  const mailbox: Self[] = [];
  const settings = config.parse({ webhook: { url, secretFile } });
  const adapter = await io(settings, portOf<Self>(dataDir, testGenesis(), mailbox));
  await adapter.commands.open(null);
  const opened = mailbox.shift();
  if (opened?.kind !== 'opened') throw new Error('it did not open');
  return { adapter, mailbox, opened };
};

test('a message that a receiver refused with 500 is on the disk after a restart, and is delivered then', async () => {
  const { url, received } = await httpReceiver(status(500), status(200));
  const first = await begin(url);
  expect(first.opened.bookmarks.commits).toBeUndefined();
  const queued = { channel: 'webhook', notice, refusals: 0 } as const;
  await first.adapter.commands.save({
    changes: [{ shelf: 'queue', key: '1', value: queued }],
    records: [{ topic: 'commits', partition: 0, offset: 4 }],
    seq: 1,
  });
  await first.adapter.commands.send({ channel: 'webhook', key: '1', notice });
  expect(first.mailbox.at(-1)).toMatchObject({ kind: 'sent', outcome: 'failed' });
  await first.adapter.close?.();
  const second = await begin(url);
  expect([...second.opened.kept.queue]).toEqual([['1', queued]]);
  expect(second.opened.bookmarks.commits?.positions).toEqual([5]);
  await second.adapter.commands.send({ channel: 'webhook', key: '1', notice });
  expect(second.mailbox.at(-1)).toMatchObject({ kind: 'sent', outcome: 'delivered' });
  expect(new Set(received.map(({ headers }) => headers['webhook-id']))).toEqual(new Set(['n1']));
  await second.adapter.close?.();
});

test('offsets that were stored without their last records stay valid', async () => {
  const dataDir = freshFolder();
  const migrations = [
    `CREATE TABLE kept (place INTEGER PRIMARY KEY AUTOINCREMENT, shelf TEXT NOT NULL,
       key TEXT NOT NULL, body TEXT NOT NULL, UNIQUE (shelf, key));`,
    `${READ_MARKS_TABLE} INSERT INTO read_marks VALUES ('${TOPICS.commits}', 0, 5);`,
  ];
  openStore(path.join(dataDir, 'notify.sqlite'), { migrations }).close();
  const { adapter, opened } = await begin('http://127.0.0.1:9/', dataDir);
  await adapter.close?.();
  expect(opened.bookmarks).toEqual({ commits: { positions: [5], lastRead: [] } });
});

test('a stop does not wait for a receiver that never answers', async () => {
  const { url, received } = await httpReceiver(silence);
  const { adapter, mailbox } = await begin(url);
  const sending = adapter.commands.send({ channel: 'webhook', key: '1', notice });
  await vi.waitFor(() => expect(received).toHaveLength(1));
  await adapter.close?.();
  await sending;
  expect(mailbox).toEqual([]);
});

const topologyWith = (settings: string): string => {
  const file = path.join(folder.path, 'topology.yaml');
  const children = `[{ name: bus, actor: bus, config: { driver: embedded } }${settings}]`;
  const genesis = 'genesis: { create: true }';
  writeFileSync(file, `node: { name: n1 }\n${genesis}\nsupervise: { children: ${children} }\n`);
  return file;
};

test('notify test says for each channel what came back', async () => {
  const { url, received } = await httpReceiver(status(200), status(503, 'later'));
  const line = `{ name: notify, actor: notify, config: { webhook: { url: '${url}', secretFile: ${secretFile} } } }`;
  const file = topologyWith(`, ${line}`);
  expect(await commandLine('notify', 'test', file)).toEqual({
    ...{ code: 0, err: '' },
    out: 'webhook  delivered HTTP 200\n',
  });
  expect(JSON.parse(received[0]!.body)).toMatchObject({ kind: 'test', node: 'n1' });
  const second = await commandLine('notify', 'test', file, '-o', 'json');
  expect(second.code).toBe(1);
  expect(JSON.parse(second.out)).toEqual({
    ok: false,
    channels: [{ channel: 'webhook', outcome: 'failed', detail: 'HTTP 503: later' }],
  });
});

test('notify test prints a result before it waits for the next channel', async () => {
  let out = '';
  let outBefore = '';
  const { url } = await httpReceiver(status(200), (answer) => {
    outBefore = out;
    answer.end();
  });
  const urlFile = path.join(folder.path, 'url');
  writeFileSync(urlFile, url);
  const settings = JSON.stringify({ webhook: { url, secretFile }, slack: { urlFile } });
  const file = topologyWith(`, { name: notify, actor: notify, config: ${settings} }`);
  const write = (text: string): void => {
    out += text;
  };
  await main(['notify', 'test', file], { out: { write }, err: { write } });
  expect(outBefore).toBe('webhook  delivered HTTP 200\n');
});

test('notify test says what is missing where there is nothing to test', async () => {
  const none = await commandLine('notify', 'test', topologyWith(''));
  expect(none.code).toBe(1);
  expect(none.err).toContain('has no notify actor');
  const bare = await commandLine(
    'notify',
    'test',
    topologyWith(', { name: notify, actor: notify }'),
  );
  expect(bare.err).toContain('notify has no channel');
  const byDefault = await commandLine('notify', 'test', path.join(ROOT, 'config', 'local.yaml'));
  expect(byDefault.err).toContain('has no notify actor');
});
