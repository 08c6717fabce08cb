/** `replay`: reproduces the exception of a crash report, or has the deciding actor recompute a decision. */

import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect, parseArgs } from 'node:util';
import { readNamed } from '#native/named-read.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { Actor } from '#runtime/actor.ts';
import { decodeValue } from '#runtime/flight/encode.ts';
import { parseReport, type Replayed, replayDump } from '#runtime/flight/replay.ts';
import {
  type CrashReport,
  type Dump,
  REPORT_BYTES_MAX,
  stateShown,
} from '#runtime/flight/report.ts';
import type { Message } from '#runtime/mailbox/message.ts';
import { defaultOf } from '#runtime/thread/importing.ts';
import { ACTORS_ROOT, partOf } from '#runtime/topology/actors.ts';
import { textOf } from '#runtime/trace/tap.ts';
import { readArguments } from './arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from './command.ts';
import { domainModules } from './domain-modules.ts';
import { SUMMARIES } from './summaries.ts';

const MESSAGES_SHOWN = 10;
/** The report's size limit applies to compact JSON, but the file is indented and therefore longer. */
const FILE_BYTES_MAX = 4 * REPORT_BYTES_MAX;

const read = (file: string): Result<CrashReport, string> => {
  try {
    if (statSync(file).size > FILE_BYTES_MAX) return err(`${file} is too long for a crash report`);
    return ok(parseReport(readNamed(file).toString()));
  } catch (fault) {
    const { code, message } = fault as NodeJS.ErrnoException;
    return err(`${file}: ${code === 'ENOENT' ? 'there is no such file' : message}`);
  }
};

/** A program's actor may have the name of one of ours, such as `audit`. Its module is then here, and is not laid out like ours. */
const isProgramsOwn = ({ actor, module }: Dump): boolean =>
  !module.includes(`/${actor}/actor.`) && existsSync(URL.parse(module) ?? '');

/** Loads the actor of that name from the actors folder, or else the module that the report names. */
const actorOf = async (dump: Dump, actors: string | undefined): Promise<Result<Actor, string>> => {
  const root =
    actors === undefined
      ? ACTORS_ROOT
      : new URL(`${pathToFileURL(path.resolve(actors)).href.replace(/\/$/, '')}/`);
  const isNamed = actors !== undefined || !isProgramsOwn(dump);
  const file = (isNamed ? partOf(root, dump.actor, 'actor')?.href : undefined) ?? dump.module;
  // A report is untrusted. It may name a local module, but must not supply code of its own.
  if (!file.startsWith('file:///')) return err(`${file} is no module of this machine`);
  try {
    const actor = await defaultOf<Actor>(file);
    return actor === undefined ? err(`${file} exports no actor by default`) : ok(actor);
  } catch (fault) {
    return err(
      `the actor ${dump.actor} cannot be loaded from ${file}: ${(fault as Error).message}`,
    );
  }
};

const why = (report: CrashReport): string | undefined => {
  const { dump } = report;
  if (dump === null) {
    return 'there is nothing to run again: the thread ended without an exception, or the message or the config was too large for a report';
  }
  if (dump.phase === 'io') return `${dump.why}: there is nothing to run again`;
  if (dump.stateIs === 'none' && dump.phase !== 'start')
    return `the report has no state: ${dump.why}`;
  return undefined;
};

const headText = (report: CrashReport): string[] => {
  const { path: actor, kind, atMs, node, cybermesh, trace, dump, log } = report;
  const messages = dump?.messages.slice(-MESSAGES_SHOWN) ?? [];
  return [
    `${actor} of node ${node} crashed in ${kind} at ${new Date(atMs).toISOString()} (cybermesh ${cybermesh})`,
    `trace       ${trace || 'none'}`,
    `error       ${report.error}`,
    ...(messages.length === 0 ? [] : ['messages before']),
    ...messages.map(
      (m) => `  ${new Date(m.atMs).toISOString().slice(11, 23)} ${m.kind}  ${m.text}`,
    ),
    ...(log.length === 0 ? [] : ['log']),
    ...log.slice(-MESSAGES_SHOWN).map((l) => `  ${l.level} ${l.text}`),
  ];
};

const messageText = (message: Message | null | undefined, from?: string): string[] =>
  message
    ? [
        from === undefined ? 'message' : `message of ${from}`,
        `  ${message.kind}  ${textOf(message)}`,
      ]
    : [];

const stateText = (dump: Dump, replayed: Replayed): string[] => {
  const name = dump.stateIs === 'before' ? 'state before' : `state after the crash (${dump.why})`;
  const shown = inspect(replayed.stateBefore, { depth: 8, breakLength: 100 });
  return [name, shown.replaceAll(/^/gm, '  ')];
};

const standInText = ({ stoodIn }: Replayed): string[] =>
  stoodIn.length === 0
    ? []
    : [`not in a report, so something else was called for it: ${stoodIn.join(', ')}`];

const verdict = ({ reproduced, thrown }: Replayed): string => {
  if (reproduced) return `reproduced: ${thrown!.name}: ${thrown!.message}`;
  if (thrown === undefined) return 'not reproduced: nothing was thrown';
  return `not reproduced: ${thrown.name}: ${thrown.message}`;
};

const TOPOLOGY = /\.ya?ml$/;
const TEXT = { type: 'string' } as const;
/** The options of both forms. Their values say nothing about which form is meant. */
const WITH_VALUES = { actors: TEXT, data: TEXT, node: TEXT, set: TEXT };

/** The arguments name a decision if they include a topology file, or if the first one is not a path. */
const isDecision = (args: readonly string[]): boolean => {
  const words = parseArgs({ args: [...args], options: WITH_VALUES, strict: false }).positionals;
  const [first = ''] = words;
  return (
    words.some((word) => TOPOLOGY.test(word)) || !(/[/\\]|\.json$/.test(first) || existsSync(first))
  );
};

/** Delegates to the actor that makes decisions. */
const replayDecision = async (args: readonly string[], io: CliIo): Promise<number> => {
  for (const [, module] of await domainModules()) {
    if (module.ok && module.value.replay !== undefined) {
      return module.value.replay(args, io, command);
    }
  }
  return failure(io, 'no actor here makes decisions: give a crash report');
};

export const command: Command = {
  summary: SUMMARIES.replay,
  usage: `replay <report> [--actors folder] [-o json]
       node runtime replay <id> [<topology>] [--data folder] [--set path=value] [-o json]

With the id of an anomaly, or its first characters, it fetches the signed evidence from the running node, applies the rules
to its window again, repeats the vote, and compares the result byte for byte. The exit code is 0 if it is the same;
otherwise it is 1, and the differences are listed.

Crash reports are in the folder crashes of the data folder, and the log names each one. The core runs on the main thread
without io, so a debugger can follow it (node --inspect-brk runtime replay <report>). The exit code is 0 for the same
exception, and 1 for another one, for none, or if there is nothing to run.

  --actors folder     load actors from another folder than actors/`,
  run: async (args, io) => {
    if (args.length > 0 && isDecision(args)) return replayDecision(args, io);
    const parsed = readArguments(args, { actors: { type: 'string' } } as const, ['the report']);
    if (!parsed.ok) return refuse(io, command, parsed.error);
    const { options, positionals } = parsed.value;
    const report = read(positionals[0]!);
    if (!report.ok) return failure(io, report.error);
    const { dump } = report.value;
    const reason = why(report.value);
    if (dump === null || reason !== undefined) {
      const message = decodeValue(dump?.message ?? null, () => undefined) as Message | null;
      const lines = [...headText(report.value), ...messageText(message, dump?.from)];
      if (!io.json) io.out(lines.join('\n'));
      return failure(io, reason ?? 'the report is empty');
    }
    const actor = await actorOf(dump, options.actors);
    if (!actor.ok) return failure(io, actor.error);
    const replayed = replayDump(dump, actor.value, stateShown);
    if (io.json) {
      const { reproduced, thrown, stoodIn, stateBefore: state } = replayed;
      const { stateIs } = dump;
      io.out(JSON.stringify({ reproduced, thrown: thrown ?? null, stateIs, stoodIn, state }));
    } else {
      const effects = replayed.effects.map(
        (e) => `  ${e.effect} ${String(e.to ?? e.command ?? '')}`,
      );
      io.out(
        [
          ...headText(report.value),
          ...messageText(replayed.message),
          ...stateText(dump, replayed),
          ...(effects.length === 0 ? [] : ['said before it threw', ...effects]),
          ...standInText(replayed),
          verdict(replayed),
        ].join('\n'),
      );
    }
    return replayed.reproduced ? EXIT.ok : EXIT.failure;
  },
};
