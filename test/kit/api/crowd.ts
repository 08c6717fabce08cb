/** More clients than an API serves at once. */
import { get } from 'node:http';
import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

const VIEW = '/api/v1/dashboard/overview';
const AGAIN_MS = 2000;

export type Crowd = {
  readonly served: () => number;
  readonly end: () => Promise<void>;
};

/** Undefined where the connection was refused or broke. */
const statusOf = (port: number): Promise<number | undefined> =>
  new Promise((resolve) => {
    get({ host: '127.0.0.1', port, path: VIEW }, (answer) => {
      answer.on('close', () => resolve(answer.complete ? answer.statusCode : undefined)).resume();
    }).on('error', () => resolve(undefined));
  });

/** Starts concurrent clients that repeat their request a while after each answer. A quarter of them never finish their request. */
export const crowd = (port: number, clients: number): Crowd => {
  let isOver = false;
  let served = 0;
  const slow = Array.from({ length: clients / 4 }, () =>
    connect(port, '127.0.0.1')
      .on('error', () => undefined) // The API may disconnect them.
      .on('connect', function begin(this: Socket) {
        this.write(`GET ${VIEW} HTTP/1.1\r\nHost: loc`);
      }),
  );
  const ask = async (): Promise<void> => {
    while (!isOver) {
      if ((await statusOf(port)) === 200) served++;
      await pause(AGAIN_MS);
    }
  };
  const quick = Promise.all(Array.from({ length: (clients * 3) / 4 }, ask));
  return {
    served: () => served,
    end: async () => {
      isOver = true;
      for (const socket of slow) socket.destroy();
      await quick;
    },
  };
};
