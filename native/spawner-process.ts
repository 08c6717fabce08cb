/**
 * The helper process that starts programs for a large one; see spawner.ts. It exits when its channel closes, and its children die
 * with it, so nothing is changed on behalf of a process that is gone.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { byLibrary } from './nft-library.ts';
import type { Ran, Run, RunOrder } from './spawner.ts';

const running = new Set<ChildProcess>();

/** `iptables` is often a wrapper script. The program behind it would keep the pipes open, and could still change the firewall. */
const killGroup = (child: ChildProcess): void => {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
  } catch {
    // The group has ended, or belongs to another user. Node ignores the former here, and reports the latter as an `error` event.
    child.kill('SIGKILL');
  }
};

const started = (run: Run, path: string): Promise<Ran> =>
  new Promise((resolve) => {
    const { words, input, timeoutMs, outputBytesMax } = run;
    const [name = '', ...args] = words;
    const env = { ...process.env, PATH: path };
    const child = spawn(name, args, { stdio: 'pipe', env, detached: true });
    // A child that found no free file descriptor has no streams, and an error without a listener would end this process.
    if (child.stdout === undefined)
      return void child.on('error', (fault) => resolve(refused(fault)));
    running.add(child);
    const out: Buffer[] = [];
    const said: Buffer[] = [];
    let size = 0;
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      killGroup(child);
    }, timeoutMs);
    const keep = (list: Buffer[]) => (chunk: Buffer) => {
      size += chunk.length;
      if (size > outputBytesMax) killGroup(child);
      else list.push(chunk);
    };
    const end = (ran: Ran): void => {
      clearTimeout(timer);
      running.delete(child);
      resolve(ran);
    };
    child.stdout.on('data', keep(out));
    child.stderr.on('data', keep(said));
    // A child that exits early closes its stdin. The write error is ignored, because the exit status is what matters.
    child.stdin.on('error', () => {});
    child.on('error', ({ code, message }: NodeJS.ErrnoException) =>
      end({ how: code === 'ENOENT' ? 'missing' : 'failed', text: message }),
    );
    child.on('close', (code, signal) => {
      const text = Buffer.concat(said).toString();
      if (late) end({ how: 'late', text });
      // The program may have exited with 0 before it could be killed, but its output is incomplete.
      else if (size > outputBytesMax)
        end({ how: 'failed', text: `it printed more than ${outputBytesMax} bytes` });
      else end({ how: 'ended', code, signal, out: Buffer.concat(out).toString(), text });
    });
    child.stdin.end(input);
  });

/** Node reports a few causes of a failed start as an event, and throws the others, such as ENOMEM and E2BIG. */
const refused = ({ message }: Error): Ran => ({ how: 'failed', text: message });

const carriedOut = async ({ runs, path, mayCall }: RunOrder): Promise<readonly Ran[]> => {
  const all: Ran[] = [];
  for (const run of runs) {
    const called = mayCall ? byLibrary(run, path) : undefined;
    const ran = called ?? (await started(run, path).catch(refused));
    all.push(ran);
    if (ran.how !== 'ended' || ran.code !== 0) break;
  }
  return all;
};

// Signals from a service manager are meant for the parent, which may need this helper to shut down cleanly.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => {});
process.on('disconnect', () => {
  for (const child of running) killGroup(child);
  process.exit(0);
});

const take = (order: RunOrder): void => {
  void carriedOut(order).then((all) => {
    if (process.connected) process.send!({ id: order.id, all });
  });
};

// Requests wait while this process starts. If the parent has ended meanwhile, they are dropped, and `disconnect` ends this process.
process.send!('started', (fault: Error | null) => {
  if (fault === null) process.on('message', take);
});
