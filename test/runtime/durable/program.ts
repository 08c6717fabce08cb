/** One sender and one receiver with a durable mailbox; run as a program, it says what its senders have delivered. */
import { pathToFileURL } from 'node:url';
import { address, type SystemOptions, startSystem } from '#runtime/library.ts';

export type Given = Pick<SystemOptions, 'nodes' | 'dataDir' | 'kafka' | 'name' | 'at'> & {
  readonly file: string;
  readonly last: number;
  readonly topic?: string;
  readonly receiverAt?: string;
  /** A second sender is started at run time, and delivers so many. */
  readonly lateLast?: number;
};

export const optionsOf = ({
  file,
  last,
  topic,
  receiverAt,
  lateLast: _,
  ...given
}: Given): SystemOptions => ({
  ...given,
  children: [
    {
      ...{ name: 'receiver', module: new URL('./receiver.ts', import.meta.url), config: { file } },
      durable: topic === undefined ? true : { topic },
      ...(receiverAt && { at: receiverAt }),
    },
    {
      ...{ name: 'sender', module: new URL('./sender.ts', import.meta.url) },
      config: { last, who: 'sender' },
    },
  ],
});

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const given = JSON.parse(process.argv[2]!) as Given;
  const system = await startSystem(optionsOf(given), (event) => {
    if (event.kind === 'signal' && event.event.kind === 'fact') process.stdout.write('kept\n');
    if (event.kind === 'crash') process.stderr.write(`${event.crash.stack}\n`);
  });
  if (given.lateLast !== undefined) {
    const line = { name: 'late', module: new URL('./sender.ts', import.meta.url) };
    const config = { last: given.lateLast, who: given.name };
    const started = await system.start(address('sender', {}), { ...line, config });
    if (!started.ok) throw new Error(started.reason);
  }
  process.stdout.write('ready\n');
}
