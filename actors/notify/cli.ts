/** `notify test` checks that messages are delivered, before a real one is needed. */
import { randomUUID } from 'node:crypto';
import { readArguments } from '#runtime/cli/arguments.ts';
import {
  type CliIo,
  type CliModule,
  type Command,
  EXIT,
  failure,
  refuse,
} from '#runtime/cli/command.ts';
import { actorsOf, lacks, type TopologyView } from '#runtime/topology/view.ts';
import type { Attempt } from './channels/channel.ts';
import { openChannels } from './channels/opening.ts';
import { config } from './config.ts';
import type { Notice } from './notice.ts';
import { summaries } from './summaries.ts';

const OPTIONS = { set: { type: 'string', multiple: true } } as const;
const TOPOLOGY = 'config/local.yaml';

const testNotice = (node: string): Notice => ({
  ...{ id: randomUUID(), kind: 'test', matter: 'test', change: 'new' },
  // The highest severity passes any severity filter at the receiver.
  ...{ severity: 10, atMs: Date.now(), facts: {} },
  text: `a test of the notifications of node ${node}: nothing has happened`,
});

type Result = Attempt & { readonly channel: string };

const tryAll = async (io: CliIo, topology: TopologyView): Promise<readonly Result[]> => {
  const { name: node } = topology.node;
  const results: Result[] = [];
  for (const actor of actorsOf(topology, 'notify')) {
    const channels = await openChannels(config.parse(actor.config), { node, now: Date.now });
    for (const [channel, send] of channels) {
      const { outcome, detail } = await send(testNotice(node), new AbortController().signal);
      results.push({ channel, outcome, detail });
      // The next channel may be a mail server that takes minutes to confirm.
      if (!io.json) io.out(`${channel.padEnd(8)} ${outcome.padEnd(9)} ${detail}`);
    }
  }
  return results;
};

const run = async (io: CliIo, topology: TopologyView): Promise<number> => {
  if (actorsOf(topology, 'notify').length === 0) {
    return failure(
      io,
      `${lacks(topology, 'notify actor')}: docs/notifications.md shows the line to add`,
    );
  }
  const results = await tryAll(io, topology);
  if (results.length === 0)
    return failure(io, `notify has no channel in ${topology.file}: set one`);
  const isGood = results.every(({ outcome }) => outcome === 'delivered');
  if (io.json) io.out(JSON.stringify({ ok: isGood, channels: results }));
  return isGood ? EXIT.ok : EXIT.failure;
};

const notify: Command = {
  summary: summaries.notify,
  usage: `notify test [topology] [--set path=value] [-o json]

Sends one message through each channel that the topology (by default ${TOPOLOGY}) gives to its notify
actor, and prints each response. The node need not be running. The exit code is 0 when all were delivered.`,
  run: async (args, io) => {
    const parsed = readArguments(args, OPTIONS, ['test'], 1);
    if (!parsed.ok) return refuse(io, notify, parsed.error);
    const { options, positionals } = parsed.value;
    const [word, file = TOPOLOGY] = positionals;
    if (word !== 'test') return refuse(io, notify, `unknown action ${word}; did you mean test?`);
    const topology = await io.topology(file, options.set);
    return topology === undefined ? EXIT.configuration : run(io, topology);
  },
};

export const commands: NonNullable<CliModule['commands']> = { notify };
