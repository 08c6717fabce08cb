/** What the audit log learns of why a command has failed. */
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { newToken } from '#actors/api/accounts/tokens.ts';
import { tokens } from '#actors/api/accounts/tokens-command.ts';
import { users } from '#actors/api/accounts/users-command.ts';
import { lettersIn } from '#actors/audit/inbox.ts';
import { commands } from '#actors/bus/cli.ts';
import { reportOutcomes } from '#actors/enforcer/decisions/report.ts';
import { err } from '#proto/result.ts';
import { type CliIo, type Command, failure } from '#runtime/cli/command.ts';
import { runRecorded } from '#runtime/cli/recording.ts';
import { ACTORS_ROOT } from '#runtime/topology/actors.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const deedOf = async (
  act: (io: CliIo) => number,
  json: boolean,
  args: string[],
  changes: NonNullable<Command['changes']> = () => '',
) => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const view = { node: { dataDir: folder.path }, actors: [{ actor: 'audit', path: 'audit' }] };
  const io: CliIo = {
    ...{ json, out: () => undefined, err: () => undefined, bus: async () => err('none') },
    topology: async () => view as unknown as TopologyView,
  };
  const command: Command = {
    ...{ summary: '', usage: '', changes },
    run: (_, own) => own.topology('t.yaml').then(() => act(own)),
  };
  await runRecorded('some', command, args, io, ACTORS_ROOT).catch(() => undefined);
  return lettersIn(path.join(folder.path, 'audit'), () => false, 0)[0]?.deed;
};

const reasonOf = async (act: (io: CliIo) => number, json = false) =>
  (await deedOf(act, json, []))?.reason;

test.each([false, true])('the error of a command is its reason; JSON: %s', async (json) => {
  const act = (io: CliIo): number => {
    io.err('warn: the broker is slow');
    return failure(io, 'there is no change 9');
  };
  expect(await reasonOf(act, json)).toBe('it ended with exit code 1; there is no change 9');
});

test('without an error, the reason is the first line that is no warning or note', async () => {
  const saying = (code: number) => (io: CliIo) => {
    for (const text of ['warning: a', 'note: b', 'no brake\nUsage: c', 'd']) io.err(text);
    return code;
  };
  expect(await reasonOf(saying(2))).toBe('it ended with exit code 2; no brake');
  expect(await reasonOf(saying(0))).toBe('');
});

test('secrets are masked while the command waits in the inbox', async () => {
  const text = `${newToken()} of postgres://ann:hunter2@db, password=hunter2`;
  const masked = 'cybermesh_*** of postgres://ann:***@db, password=***';
  expect(await deedOf((io) => failure(io, text), false, [text])).toMatchObject({
    target: masked,
    reason: `it ended with exit code 1; ${masked}`,
  });
});

test.each([
  ['--set node.dataDir=/data', '--set node.dataDir=/data'],
  ['--set n.webhook.url=https://hooks/hunter2', '--set n.webhook.url=https://hooks/***'],
  ['--set=n.webhook={url:"https://hooks/hunter2"}', '--set=n.webhook=***'],
  ['--set n.slack.urlFile=https://hooks/hunter2', '--set n.slack.urlFile=***'],
  ['--set p.passwordFile=hunter2', '--set p.passwordFile=***'],
])('%s is recorded as %s', async (typed, target) => {
  expect(await deedOf(() => 0, false, typed.split(' '))).toMatchObject({ target });
});

test.each([
  ['add', users],
  ['revoke', tokens],
  ['replay', commands.dlq!],
])(
  '%s is recorded by its name and without secrets if options precede it',
  async (word, { changes }) => {
    const options = ['--set', 'n.webhook.url=https://hooks/hunter2', '--data', 'list'];
    expect(await deedOf(() => 0, false, [...options, word, 'x'], changes)).toMatchObject({
      action: `some ${word}`,
      target: '--set n.webhook.url=https://hooks/*** --data list x',
    });
    expect(await deedOf(() => 0, false, [...options, 'list'], changes)).toBeUndefined();
  },
);

test('a fault that is thrown is the reason', async () => {
  const act = (): never => {
    throw new Error('the store is damaged');
  };
  expect(await reasonOf(act)).toBe('it ended with exit code 1; the store is damaged');
});

test.each([false, true])('validators and agents give their codes; JSON: %s', async (json) => {
  const order = { policyId: 'op-1', action: 'add', allows: false, detail: '', silent: [] } as const;
  const ack = { agent: 'agent-1', result: 'failed', reason: '', heldBy: null, remedy: '' } as const;
  const refused = { fate: 'refused', height: null, code: 'timestamp', refusedBy: 4 } as const;
  const committed = { fate: 'committed', height: 1, code: '', refusedBy: 0 } as const;
  const outcomes = [
    { ...order, ...refused, acks: [] },
    { ...order, ...committed, acks: [{ ...ack, code: 'never-block' }] },
  ];
  expect(await reasonOf((io) => reportOutcomes(io, outcomes, 4), json)).toBe(
    'it ended with exit code 1; refused by validators: timestamp; agent-1: never-block',
  );
});
