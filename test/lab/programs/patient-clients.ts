/** Ordinary clients whose connections have long pauses, or whose service has failed. */
import { programOf } from '#test/kit/machine/programs.ts';
import { chore } from './chores.ts';
import { http, PASSWORD, postgres, type Service, USER, write } from './services.ts';
import { SERVER } from './site.ts';
import { madeUp, repeat, type Trial } from './trial.ts';

const PAGE_BYTES = 9_000;

/** A web server that answers late, like an application that waits for its database. */
const answeringAfter = (seconds: number): Service => ({
  port: 80,
  programs: [],
  prepare: async (_site, port) => {
    const answer = `(_, to) => setTimeout(() => to.end('a'.repeat(${PAGE_BYTES})), ${seconds * 1000})`;
    const program = `require('node:http').createServer(${answer}).listen(${port}, '${SERVER}')`;
    return [process.execPath, '-e', program];
  },
});

/** A partner has dozens of requests under way, and gives each up after twenty seconds. */
const waitingFor = (name: string, service: Service): Trial =>
  chore(name, ['curl'], [service], (site) => {
    const host = site.host('outside');
    const token = `Authorization: Bearer ${madeUp(site, 100, 200)}`;
    const parallel = ['-Z', '--parallel-immediate', '--parallel-max', '150'];
    const orders = `http://${SERVER}/order/[1-${site.rng.between(60, 150)}]`;
    return () => host.run(['curl', '-qs', '-m', '20', '-H', token, ...parallel, orders]);
  });

/** Each connection of a pool is used again after some seconds. */
const pool = chore('idle-pool', ['wget'], [http], (site) => {
  write(site, 'www/prices', Buffer.alloc(PAGE_BYTES));
  const host = site.host('inside');
  const size = site.rng.between(50, 120);
  const pages = Array.from({ length: 4 }, () => `http://${SERVER}/prices`);
  const words = ['wget', '-q', '-O', '/dev/null', '--wait=6', '--random-wait', ...pages];
  return () => repeat(site, { times: size, lanes: size, pauseMs: 0 }, () => host.succeed(words));
});

const outdatedPassword = chore('outdated-password', ['psql'], [postgres], (site) => {
  const host = site.host('inside');
  const psql = [programOf('psql')!, '-h', SERVER, '-U', USER, '-d', 'postgres'];
  const words = [...psql, '-c', 'select * from pg_roles'];
  return async () => {
    await host.succeed(words, { PGPASSWORD: PASSWORD });
    await repeat(site, { times: 60, lanes: 1, pauseMs: 400 }, () =>
      host.run(words, { PGPASSWORD: 'outdated' }),
    );
  };
});

export const PATIENT_TRIALS: readonly Trial[] = [
  waitingFor('slow-server', answeringAfter(15)),
  waitingFor('hung-server', answeringAfter(3_600)),
  pool,
  outdatedPassword,
].map((trial) => ({ ...trial, name: `patient-${trial.name}` }));
