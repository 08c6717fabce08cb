/** PostgreSQL (PGlite) behind a TCP port, started once for a test file. */
import { cpSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import path from 'node:path';
import { PGlite } from '@electric-sql/pglite';
import { PGLiteSocketServer } from '@electric-sql/pglite-socket';
import type { DatabaseSettings } from '#actors/persistence/database.ts';
import { compileOnce } from '#actors/persistence/embedded-settings.ts';
import { newDatabase } from '../node/new-database.ts';
import { temporaryFolder } from '../node/processes.ts';

export type SqlServer = {
  readonly settings: DatabaseSettings;
  /** Removes every table. */
  readonly wipe: () => Promise<void>;
  /** Closes the port, as during a server restart. `up` reopens it with the same data. */
  readonly down: () => Promise<void>;
  readonly up: () => Promise<void>;
  readonly close: () => Promise<void>;
};

const freePort = (): Promise<number> =>
  new Promise((resolve, reject) => {
    const probe = createServer();
    probe.once('error', reject);
    probe.listen(0, '127.0.0.1', () => {
      const { port } = probe.address() as AddressInfo;
      probe.close(() => resolve(port));
    });
  });

export const sqlServer = async (): Promise<SqlServer> => {
  const folder = temporaryFolder('cybermesh-sql-');
  const data = path.join(folder.path, 'data');
  cpSync(await newDatabase(), data, { recursive: true });
  compileOnce();
  const db = await PGlite.create(data);
  const port = await freePort();
  let server: PGLiteSocketServer | undefined;
  const down = async (): Promise<void> => {
    await server?.stop();
    server = undefined;
  };
  const up = async (): Promise<void> => {
    server = new PGLiteSocketServer({ db, port, host: '127.0.0.1', maxConnections: 8 });
    await server.start();
  };
  await up();
  return {
    settings: {
      url: `postgres://postgres@127.0.0.1:${port}/postgres?sslmode=disable`,
      folder: '',
      connectionsMax: 2,
      statementTimeoutMs: 10_000,
      retriesMax: 3,
      onError: () => {},
    },
    wipe: async () => {
      await db.exec('DROP SCHEMA public CASCADE; CREATE SCHEMA public');
    },
    down,
    up,
    close: async () => {
      await down();
      await db.close();
      folder.remove();
    },
  };
};
