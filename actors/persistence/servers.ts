/** Connects to the database server of a URL. If the URL lists several servers, the one that accepts writes is used. */
import pg from 'pg';
import { explainFault, serversOf } from '#native/postgres.ts';

export type Servers = {
  readonly connect: () => Promise<pg.PoolClient>;
  readonly end: () => Promise<unknown>;
};

const refuseReadOnly = async (client: pg.ClientBase): Promise<void> => {
  const { rows } = await client.query('SHOW transaction_read_only');
  if (rows[0]?.transaction_read_only === 'on') throw new Error('it is read-only');
};

export const openServers = (config: pg.PoolConfig, onError: (error: Error) => void): Servers => {
  const poolOf = (own: pg.PoolConfig) => new pg.Pool({ ...config, ...own }).on('error', onError);
  const urls = serversOf(config.connectionString ?? '');
  if (urls.length === 1) return poolOf({});
  /** The server that was used last is tried first. */
  let servers = urls.map((url) => ({
    url,
    pool: poolOf({ connectionString: url, onConnect: refuseReadOnly }),
  }));
  const connect = async (): Promise<pg.PoolClient> => {
    const reasons: string[] = [];
    for (const server of servers) {
      try {
        const client = await server.pool.connect();
        servers = [server, ...servers.filter((other) => other !== server)];
        return client;
      } catch (fault) {
        reasons.push(explainFault(fault, server.url));
      }
    }
    throw new Error(`none of its servers takes writes (${reasons.join('; ')})`);
  };
  return { connect, end: () => Promise.all(servers.map(({ pool }) => pool.end())) };
};
