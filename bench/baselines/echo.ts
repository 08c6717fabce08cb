/**
 * Measures the minimum round-trip time between two Node processes on one machine, by echoing 64 bytes.
 * `echo.ts sink|ask <socket> <count> <way>` runs either side. `ask` prints `timed` after the warm-up, and then the results.
 */
import { randomUUID } from 'node:crypto';
import { connect, createServer, type Socket } from 'node:net';
import { pathToFileURL } from 'node:url';
import { isMainThread, Worker, workerData } from 'node:worker_threads';
import { betweenTwo } from '../kit/processes.ts';
import type { Figures } from '../kit/rounds.ts';
import { quantile } from '../kit/rows.ts';

/** `relayed` adds the thread hand-offs of an ask between actors on their own threads, without using the runtime. */
type Way = 'direct' | 'relayed';

export const echoed = (count: number, way: Way): Promise<Figures> => {
  const given = [randomUUID(), String(count), way];
  const run = (role: string) => ({
    command: process.execPath,
    args: [import.meta.filename, role, ...given],
  });
  return betweenTwo(run('sink'), run('ask'));
};

const ask = (socket: Socket, count: number, relay: () => void): void => {
  const data = new Uint8Array(64).fill(7);
  const us = new Float64Array(count);
  const warm = count / 4;
  let asked = 0;
  let beganMs = 0;
  const next = (): void => {
    beganMs = performance.now();
    socket.write(data);
  };
  socket.on('data', () => {
    relay();
    const at = asked++ - warm;
    if (at === 0) console.log('timed');
    if (at >= 0) us[at] = (performance.now() - beganMs) * 1000;
    if (at + 1 < count) return next();
    us.sort();
    console.log(JSON.stringify({ p50: quantile(us, 0.5), p99: quantile(us, 0.99) }));
  });
  next();
};

/** The word that two threads share says whose turn it is. */
const [READER, ACTOR] = [0, 1];
const handTo = (turn: Int32Array, other: number): void => {
  Atomics.store(turn, 0, other);
  Atomics.notify(turn, 0);
  while (Atomics.load(turn, 0) === other) Atomics.wait(turn, 0, other);
};

/** Returns a function that wakes a second thread and waits for it. From now on this one polls, which takes half as long as sleeping. */
const openRelay = (): (() => void) => {
  const turn = new Int32Array(new SharedArrayBuffer(4));
  new Worker(import.meta.filename, { workerData: turn });
  const poll = (): void => void setImmediate(poll);
  poll();
  return () => handTo(turn, ACTOR);
};

if (!isMainThread) {
  for (;;) handTo(workerData as Int32Array, READER);
} else if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const [, , role, name, count, way] = process.argv;
  const relay = way === 'relayed' ? openRelay() : () => {};
  const path = `\0${name}`; // an abstract socket, as between local nodes (runtime/remote/door.ts)
  if (role === 'sink') {
    const server = createServer((socket) =>
      socket.on('data', (data) => {
        relay();
        socket.write(data);
      }),
    );
    server.listen(path, () => console.log('ready'));
  } else {
    const socket = connect(path, () => ask(socket, Number(count), relay));
  }
}
