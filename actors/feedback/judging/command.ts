/** Runs `judge`, which writes into the store of feedback whether or not the node is running. */

import { join } from 'node:path';
import { denialOf, isThere } from '#native/access.ts';
import { openStore, type Store } from '#native/store.ts';
import { utf8Bytes } from '#proto/bytes.ts';
import { type Allowance, allowanceFor } from '#proto/expected.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { firstOf } from '#proto/text.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from '#runtime/cli/command.ts';
import { runnable } from '#runtime/cli/invocation.ts';
import { siteWords } from '#runtime/cli/shell-words.ts';
import { operatorName } from '#runtime/control/operator-name.ts';
import { actorsOf, folderAt, lacks, type TopologyView } from '#runtime/topology/view.ts';
import type { Anomaly } from '../lifecycle.ts';
import { type Judgement, REASON_BYTES_MAX, WORDS } from '../protocol.ts';
import { MIGRATIONS, STORE_FILE } from '../store.ts';
import { openJudgements } from './judgements.ts';

const OPTIONS = { reason: { type: 'string' }, set: { type: 'string', multiple: true } } as const;
const SHOWN = 5;
const STILL_BLOCKED =
  'note: a verdict removes no policy; `explain` shows whether one is in force, and how to remove it';

type Found = { readonly store: Store; readonly ids: readonly string[] };

/** Finds the topology's stores that have an anomaly with this id, or else with this id prefix. */
const search = (topology: TopologyView, start: string, opened: Store[]): Found[] => {
  const found: Found[] = [];
  for (const { path } of actorsOf(topology, 'feedback')) {
    const file = join(folderAt(topology.node.dataDir, path), STORE_FILE);
    if (!isThere(file)) continue;
    const store = openStore(file, { migrations: MIGRATIONS, checked: false });
    opened.push(store);
    const rows = store
      .statement<[string, number], { readonly id: string }>(
        `SELECT id FROM anomalies WHERE id >= ?1 AND id < ?1 || char(1114111)
         ORDER BY id LIMIT ?2`,
      )
      .all(start, SHOWN + 1);
    const ids = rows.map(({ id }) => id);
    if (ids.length > 0) found.push({ store, ids: ids.includes(start) ? [start] : ids });
  }
  return found;
};

/** The id of the only matching anomaly, or an error if there is none or more than one. */
const meant = (found: readonly Found[], start: string): Result<string, string> => {
  const ids = [...new Set(found.flatMap((one) => one.ids))];
  const [only, ...others] = ids;
  if (only === undefined) {
    return err(`no anomaly of this node begins with ${start}; \`explain\` finds that of a policy`);
  }
  if (others.length === 0) return ok(only);
  return err(`several ids begin with ${start}: ${firstOf(ids, SHOWN)}`);
};

/** The command that allows a known scanner, backup or server; undefined if the anomaly has no single address. */
const allowing = (
  store: Store,
  id: string,
  file: string,
  sets: readonly string[],
): Allowance | undefined => {
  const row = store
    .statement<[string], { readonly body: string }>('SELECT body FROM anomalies WHERE id = ?')
    .get(id);
  const allowance = row && allowanceFor(store.json<Anomaly>(row.body), siteWords(file, sets));
  return allowance && { ...allowance, command: runnable(allowance.command) };
};

const tell = (io: CliIo, id: string, judgement: Judgement, allow: Allowance | undefined): void => {
  if (io.json) {
    io.out(JSON.stringify({ ok: true, id, judgement, allow: allow?.command }));
    return;
  }
  io.out(`${id}: ${judgement.word}`);
  if (judgement.word === 'wrong') io.err(STILL_BLOCKED);
  if (allow !== undefined) io.out(`${allow.purpose} (repeat it in time):\n  ${allow.command}`);
};

/** Resolves to the exit code. `command` provides the usage text for invalid arguments. */
export const run = async (
  args: readonly string[],
  io: CliIo,
  command: Command,
): Promise<number> => {
  const parsed = readArguments(args, OPTIONS, ['the topology file', 'the id', WORDS.join('|')]);
  if (!parsed.ok) return refuse(io, command, parsed.error);
  const { options, positionals } = parsed.value;
  const [file = '', start = '', said = ''] = positionals;
  const { reason = '', set = [] } = options;
  const word = WORDS.find((one) => one === said);
  if (word === undefined) return refuse(io, command, `say ${WORDS.join(', ')}, not ${said}`);
  if (start === '') return refuse(io, command, 'the id is empty');
  if (utf8Bytes(reason) > REASON_BYTES_MAX) {
    return refuse(io, command, `--reason takes at most ${REASON_BYTES_MAX} bytes`);
  }
  const topology = await io.topology(file, set);
  if (topology === undefined) return EXIT.configuration;
  if (actorsOf(topology, 'feedback').length === 0) {
    return failure(io, lacks(topology, 'actor feedback to keep a verdict'));
  }
  const opened: Store[] = [];
  try {
    const found = search(topology, start, opened);
    const id = meant(found, start);
    if (!id.ok) return failure(io, id.error);
    const judgement = { word, by: operatorName(), reason, atMs: Date.now() };
    for (const { store } of found) openJudgements(store).judge(id.value, judgement);
    const allow = word === 'expected' ? allowing(found[0]!.store, id.value, file, set) : undefined;
    tell(io, id.value, judgement, allow);
    return EXIT.ok;
  } catch (fault) {
    const why = denialOf(fault) ?? (fault as Error).message;
    return failure(io, `the verdict could not be saved: ${why}`);
  } finally {
    for (const store of opened) store.close();
  }
};
