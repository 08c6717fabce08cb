/** Signs with the validator's key, and stores the progress of dispatch. */
import { isAbsolute, join } from 'node:path';
import { crypto, readPrivateKey } from '#native/crypto.ts';
import { openStore } from '#native/store.ts';
import type { KeyPair } from '#proto/crypto.ts';
import { signControl, signControls } from '#proto/wire/control.ts';
import type { Io, IoPort } from '#runtime/actor.ts';
import type { DispatchConfig } from './config.ts';
import type { Commands, Notice, Notices, Progress, Self } from './state.ts';

const MIGRATIONS = [
  'CREATE TABLE progress (one INTEGER PRIMARY KEY CHECK (one = 1), json TEXT NOT NULL) STRICT;',
];

const deliver = (port: IoPort<Self>, message: Self): void => {
  if (!port.deliver(message)) throw new Error('the mailbox of dispatch is full of its own results');
};

const signedBy = ({ publicKey, sign }: KeyPair, work: Notices): readonly Uint8Array[] => {
  const whole = <M>({ message }: Notice<M>) => ({ ...message, producerId: publicKey });
  return work.kind === 'commit'
    ? work.notices.map((notice) => signControl('commit', whole(notice), sign))
    : signControls('policy-update', work.notices.map(whole), sign, crypto);
};

export const io: Io<DispatchConfig, Self, Commands> = (config, port) => {
  const { key: name } = config;
  const path = isAbsolute(name) ? name : join(port.node.dataDir, 'keys', name);
  const key = readPrivateKey(path);
  const store = openStore(join(port.dataDir, 'dispatch.sqlite'), { migrations: MIGRATIONS });
  const load = store.statement<[], { json: string }>('SELECT json FROM progress');
  const save = store.statement<[string]>(
    'INSERT INTO progress VALUES (1, ?) ON CONFLICT (one) DO UPDATE SET json = excluded.json',
  );
  const progress = (): Progress => {
    const row = load.get();
    return row === undefined ? { height: 0, done: [] } : store.json<Progress>(row.json);
  };
  return {
    commands: {
      open: () => deliver(port, { kind: 'opened', publicKey: key.publicKey, progress: progress() }),
      sign: (work) => {
        const values = signedBy(key, work);
        for (const [k, { job }] of work.notices.entries()) {
          deliver(port, { kind: 'signed', job, value: values[k]! });
        }
      },
      save: (one) => {
        save.run(JSON.stringify(one));
      },
    },
    close: () => store.close(),
  };
};
