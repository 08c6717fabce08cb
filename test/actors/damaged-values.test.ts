/** SQLite's integrity check does not look into values, so the actors meet such damage only when they read one. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { config as dispatchConfig } from '#actors/dispatch/config.ts';
import { io as dispatchIo } from '#actors/dispatch/io.ts';
import { openDisk } from '#actors/enforcer/store/agent-store.ts';
import { config as feedbackConfig } from '#actors/feedback/config.ts';
import { io as feedbackIo } from '#actors/feedback/io.ts';
import { config as notifyConfig } from '#actors/notify/config.ts';
import { io as notifyIo } from '#actors/notify/io.ts';
import { DatabaseSync } from '#native/sqlite.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';

type Adapter = {
  readonly commands: { readonly open: (nothing: never) => unknown };
  readonly close?: () => unknown;
};

const portIn = (folder: string) => portOf<never>(folder, testGenesis(), []);

const OPENERS = {
  notify: (folder) => {
    const webhook = { url: 'http://127.0.0.1:9/', secretFile: writeKeyFile(folder, 'secret', 1) };
    return notifyIo(notifyConfig.parse({ webhook }), portIn(folder));
  },
  dispatch: (folder) => {
    const key = writeKeyFile(folder, 'key', 1);
    return dispatchIo(dispatchConfig.parse({ name: 'v1', key }), portIn(folder));
  },
  feedback: (folder) => feedbackIo(feedbackConfig.parse({}), portIn(folder)),
  enforcer: (folder) => {
    const disk = openDisk(join(folder, 'enforcer.sqlite'), () => {});
    return { commands: { open: () => disk.load(0) }, close: disk.close };
  },
} satisfies { readonly [actor: string]: (folder: string) => Adapter | Promise<Adapter> };

test.for([
  ['notify', "kept VALUES (1, 'times', '', '#####')"],
  ['notify', "kept VALUES (1, '#####', '', '{}')"],
  ['dispatch', "progress VALUES (1, '#####')"],
  ['feedback', "heights VALUES (1, '#####')"],
  ['enforcer', "policies (id, body, digest) VALUES ('p', '#####', '')"],
] as const)('%s names its file and the remedy for the damaged row %s', async ([actor, row]) => {
  const folder = freshFolder();
  const adapter: Adapter = await OPENERS[actor](folder);
  onTestFinished(async () => void (await adapter.close?.()));
  const db = new DatabaseSync(join(folder, `${actor}.sqlite`));
  db.exec(`INSERT INTO ${row}`);
  db.close();
  expect(() => adapter.commands.open(null as never)).toThrow(
    new RegExp(`${actor}\\.sqlite: .*move it away`),
  );
});
