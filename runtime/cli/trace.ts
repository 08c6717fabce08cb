/** `trace`: shows messages between actors live, or the causal tree of one trace. */
import { pause } from '#native/pause.ts';
import type { Shown, TapWish, TraceSummary } from '#runtime/trace/sightings.ts';
import { millis, traceTrees, treeJson, treeText } from '#runtime/trace/tree.ts';
import { type Parsed, readDuration } from './arguments.ts';
import { EXIT } from './command.ts';
import { namedNodes, openTaps, spansOf, tracesOf } from './several-nodes.ts';
import { SUMMARIES } from './summaries.ts';
import { type Asking, commandOf, unlessLeft, verb, wrong } from './verb.ts';

const OPTIONS = {
  actor: { type: 'string' },
  from: { type: 'string' },
  to: { type: 'string' },
  kind: { type: 'string', multiple: true },
  id: { type: 'string' },
  max: { type: 'string' },
  rate: { type: 'string' },
  for: { type: 'string' },
  record: { type: 'string' },
  ratio: { type: 'string' },
  list: { type: 'boolean' },
} as const;
type Options = Parsed<typeof OPTIONS>['options'];

const MAX_DEFAULT = 100;
const MAX_MOST = 100_000;
const RATE_DEFAULT = 50;
const RATE_MOST = 1000;
const POLL_MS = 150;
/** How long to wait for the node's last messages after Ctrl-C. */
const LAST_WORDS_MS = 1000;
const LISTED = 20;
const ID = /^[0-9a-f]{4,32}$/;

const countOf = (text: string | undefined, usual: number, most: number): number | undefined => {
  const count = Number(text ?? usual);
  return Number.isInteger(count) && count >= 1 && count <= most ? count : undefined;
};

/** The options of a live trace. */
const LIVE = ['actor', 'from', 'to', 'kind', 'id', 'max', 'rate', 'for'] as const;

/** Returns an error message if the options conflict. */
const together = (options: Options, id: string | undefined): string | undefined => {
  const modes = [
    ...(id === undefined ? [] : [id]),
    ...(options.record === undefined ? [] : ['--record']),
    ...(options.list === true ? ['--list'] : []),
  ];
  const live = LIVE.filter((name) => options[name] !== undefined).map((name) => `--${name}`);
  const [first, second] = [...modes, ...live];
  if (modes.length > 0 && second !== undefined) return `${first} and ${second} do not go together`;
  if (options.ratio !== undefined && options.record === undefined) return '--ratio needs --record';
  return undefined;
};

type Wanted = { readonly wish: TapWish; readonly max: number; readonly forMs: number };

/** Parses the options of a live trace, or returns an error message. */
const wantedOf = (options: Options): Wanted | string => {
  const { actor, from, to, kind, id } = options;
  const max = countOf(options.max, MAX_DEFAULT, MAX_MOST);
  if (max === undefined) return `--max takes 1 to ${MAX_MOST}`;
  const perSecondMax = countOf(options.rate, RATE_DEFAULT, RATE_MOST);
  if (perSecondMax === undefined) return `--rate takes 1 to ${RATE_MOST} messages a second`;
  if (id !== undefined && !ID.test(id)) return '--id takes the first digits of a trace id, 4 to 32';
  const time = options.for === undefined ? undefined : readDuration(options.for);
  if (time?.ok === false) return `--for: ${time.error}`;
  const wish = {
    perSecondMax,
    ...(actor === undefined ? {} : { actor }),
    ...(from === undefined ? {} : { from }),
    ...(to === undefined ? {} : { to }),
    ...(kind === undefined ? {} : { kinds: kind }),
    ...(id === undefined ? {} : { trace: id }),
  };
  return { wish, max, forMs: time?.value ?? Number.POSITIVE_INFINITY };
};

/** Stands in for a missing sender. The program and the network send such messages, and the runtime such answers, as a timeout. */
const SOURCE: { readonly [cause in Shown['cause']]: string } = {
  message: '(outside)',
  answer: '(runtime)',
  timer: '(timer)',
  io: '(io)',
  own: '(own)',
  start: '(start)',
  record: '(record)',
};

export const lineOf = (one: Shown): string => {
  const time = new Date(one.atMs).toISOString().slice(11, 23);
  const from = one.from === '' ? SOURCE[one.cause] : one.from;
  const answer = one.cause === 'answer' ? ' (answer)' : '';
  const text = one.text.replaceAll(/\p{C}/gu, ' ');
  return `${time} ${one.trace.slice(0, 8)} ${from} -> ${one.to}  ${one.kind}${answer}  ${millis(one.handledMs)} ms  ${text}`;
};

const follow = async (asking: Asking, { wish, max, forMs }: Wanted): Promise<number> => {
  const { io, signal } = asking;
  const untilMs = performance.now() + forMs;
  const taps = await openTaps(await namedNodes(asking.nodes), wish);
  for (const refusal of taps.refusals) io.err(`warning: not following ${refusal}`);
  const kept: Shown[] = [];
  let shown = 0;
  let leftOut = 0;
  while (shown < max) {
    const isOver = signal.aborted || performance.now() >= untilMs;
    const reading = await unlessLeft(taps.read(), signal, LAST_WORDS_MS);
    if (reading === undefined) break;
    const lines = reading.lines.slice(0, max - shown);
    leftOut = reading.leftOut + reading.lines.length - lines.length;
    shown += lines.length;
    if (io.json) kept.push(...lines);
    else if (lines.length > 0) io.out(lines.map(lineOf).join('\n'));
    if (isOver) break;
    if (shown < max) await pause(POLL_MS, signal);
  }
  await unlessLeft(taps.close(), signal, LAST_WORDS_MS);
  if (io.json) io.out(JSON.stringify({ messages: kept, leftOut }));
  else
    io.out(
      `${shown} messages shown, ${leftOut} left out (--max ${max}, --rate ${wish.perSecondMax})`,
    );
  return EXIT.ok;
};

const NOTHING =
  'spans are recorded only when that is switched on: trace --record 60s, or node.trace.ratio in the topology';

const showTrace = async (asking: Asking, id: string): Promise<number> => {
  const { io, nodes } = asking;
  const trees = traceTrees(await spansOf(await namedNodes(nodes), id));
  const [tree] = trees;
  if (tree === undefined || trees.length > 1) {
    const ids = trees.slice(0, LISTED).map((one) => one.trace);
    const fault =
      tree === undefined
        ? `no recorded trace begins with ${id}; ${NOTHING}`
        : `${trees.length} traces begin with ${id}: ${ids.join(', ')}`;
    if (io.json) io.out(JSON.stringify({ ok: false, error: fault }));
    else io.err(fault);
    return EXIT.failure;
  }
  io.out(io.json ? treeJson(tree) : treeText(tree).join('\n'));
  return EXIT.ok;
};

const summary = (one: TraceSummary): string => {
  const { trace: id, startMs, elapsedMs, spans, actors, actor, kind } = one;
  const time = new Date(startMs).toISOString().slice(11, 23);
  return `${time} ${id}  ${spans} steps, ${actors} actors, ${millis(elapsedMs)} ms  ${actor} ${kind}`;
};

const list = async (asking: Asking): Promise<number> => {
  const { io, nodes } = asking;
  const traces = await tracesOf(await namedNodes(nodes), LISTED);
  if (io.json) io.out(JSON.stringify({ traces }));
  else io.out(traces.length === 0 ? `no traces: ${NOTHING}` : traces.map(summary).join('\n'));
  return EXIT.ok;
};

const record = async ({ nodes, io }: Asking, forMs: number, ratio: number): Promise<number> => {
  await Promise.all(nodes.map((node) => node.record(ratio, forMs)));
  const percent = Number((ratio * 100).toPrecision(12));
  const text = ratio === 0 ? 'nothing is recorded' : `${percent} % of all traces are recorded`;
  if (io.json) io.out(JSON.stringify({ ok: true, ratio, forMs }));
  else io.out(`${text} for ${forMs / 1000} s`);
  return EXIT.ok;
};

export const trace = verb({
  name: 'trace',
  summary: SUMMARIES.trace,
  usage: `[<id>] [filters] [--max n] [--rate n] [--for 30s] [-o json]

Without an id, it shows messages as they are handled, with their handling times, until Ctrl-C, --max or --for.
With the first digits of a trace id (each line shows eight), it shows every step of that trace as a tree, across actors, io,
the bus and libp2p, with queueing and handling times in milliseconds. That works only for recorded traces.
Several --data folders combine several nodes in one tree or stream, and each path then names its node.

  --actor name        only messages to or from this actor, or this branch of the tree
  --from, --to name   only messages from, or to, this one
  --kind name         only this kind; can be repeated. Either part of a kind such as heard.vote matches
  --id digits         only messages of this trace
  --max n             at most n messages (100; up to 100,000)
  --rate n            at most n a second (50; up to 1,000); what is left out is counted
  --for 30s           stop after this time
  --record 60s        record all traces for this long, or with --ratio 0.1 a tenth of them.
                      Each thread keeps its newest 4,096 steps: a busy node needs a smaller share to see whole traces
  --list              recorded traces, those with the most actors first`,
  options: OPTIONS,
  positionals: [],
  optional: 1,
  isOfNodes: true,
  run: async (asking, { options, positionals: [id] }) => {
    const fault = together(options, id);
    if (fault !== undefined) return wrong(asking, 'trace', fault);
    if (options.record !== undefined) {
      const time = readDuration(options.record);
      if (!time.ok) return wrong(asking, 'trace', `--record: ${time.error}`);
      const ratio = Number((options.ratio ?? '1').trim() || 'nothing');
      if (!(ratio >= 0 && ratio <= 1)) return wrong(asking, 'trace', '--ratio takes 0 to 1');
      return record(asking, time.value, ratio);
    }
    if (options.list) return list(asking);
    if (id !== undefined && !ID.test(id)) {
      return wrong(asking, 'trace', `${id} is not a trace id: 4 to 32 hexadecimal digits`);
    }
    if (id !== undefined) return showTrace(asking, id);
    const wanted = wantedOf(options);
    return typeof wanted === 'string' ? wrong(asking, 'trace', wanted) : follow(asking, wanted);
  },
});

export const command = commandOf(trace);
