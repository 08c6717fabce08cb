/**
 * Tables of the documents that are made from the source: what stands between `<!-- generated: <what> -->` and
 * `<!-- end -->`. `npm run docs` writes them, and a test compares them.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import { anomalyPayloadSchema } from '#proto/anomaly-payload.ts';
import { defaultParameters, genesisSchema } from '#proto/genesis.ts';
import { policyRuleSchema } from '#proto/policy-rule.ts';
import { WIRE_LIMITS } from '#proto/wire/topics.ts';
import { ACTORS_ROOT, loadActor } from '#runtime/topology/actors.ts';
import { nodesSection } from '#runtime/topology/nodes-section.ts';
import { actorLine, groupLine, useLine } from '#runtime/topology/schema.ts';
import { databaseSection, genesisSection, nodeSection } from '#runtime/topology/sections.ts';
import { type Shape, shapeOf } from '#runtime/topology/shape.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import type { Page } from './pages.ts';
import { type Row, SETTINGS_HEAD, settingsRows } from './settings-table.ts';

/** `<dataDir>` is no HTML; within code it needs no escape. */
const escaped = (cell: string): string =>
  cell.replace(/`[^`]*`|</g, (part) => (part === '<' ? '\\<' : part)).replaceAll('|', '\\|');

const table = (head: Row, rows: readonly Row[]): string =>
  [head, head.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map(escaped).join(' | ')} |`)
    .join('\n');

const SECTIONS = {
  node: nodeSection,
  nodes: nodesSection.valueType,
  database: databaseSection,
  genesis: genesisSection,
  actor: actorLine,
  group: groupLine,
  use: useLine,
} as const;

const isSection = (name: string): name is keyof typeof SECTIONS => Object.hasOwn(SECTIONS, name);

/** The settings of a section of a topology, of a kind of line in its tree, or of an actor. */
const settings = async (name: string): Promise<string> => {
  if (isSection(name)) return table(SETTINGS_HEAD, settingsRows(shapeOf(SECTIONS[name])));
  const actor = await loadActor(ACTORS_ROOT, name);
  if (!actor.ok) throw new Error(actor.error);
  return table(SETTINGS_HEAD, settingsRows(actor.value.shape));
};

type Rule = {
  readonly name: string;
  readonly threat: string;
  readonly technique: string;
  readonly side?: string;
  readonly spanMs?: number;
  readonly windowMs?: number;
  readonly value?: string;
  readonly limit: number;
  readonly unit: string;
};

/** The rules that come with the package: config/rules.yaml. */
const rules = async (): Promise<string> => {
  const text = readFileSync(path.join(ROOT, 'config', 'rules.yaml'), 'utf8');
  const { windows, flows } = parse(text) as { windows: Rule[]; flows: Rule[] };
  const rows = [...windows, ...flows].map((rule) => [
    `\`${rule.name}\``,
    `\`${rule.threat}\``,
    `${rule.limit} ${rule.unit} in ${(rule.spanMs ?? rule.windowMs ?? 0) / 1000} s`,
    rule.side === 'destination' ? 'target' : (rule.side ?? 'source'),
    rule.technique,
  ]);
  return table(['rule', 'threat', 'limit', 'counted by', 'ATT&CK'], rows);
};

/** What every validator of a chain enforces: fixed when the chain is made. */
const genesis = async (): Promise<string> => {
  const { parameters } = shapeOf(genesisSchema).properties as { readonly parameters: Shape };
  const described = Object.entries(parameters.properties ?? {}).map(([name, shape]) => {
    const standard = defaultParameters[name as keyof typeof defaultParameters];
    return [name, { ...shape, default: standard }] as const;
  });
  return table(SETTINGS_HEAD, settingsRows({ properties: Object.fromEntries(described) }));
};

/** The JSON content of a message, field by field. */
const fields = async (shape: Shape): Promise<string> => {
  const rows = settingsRows(shape).map(([name, standard, allowed, meaning]) => [
    name!,
    standard === 'not set' ? 'no' : standard!,
    allowed!,
    meaning!,
  ]);
  return table(['field', 'required', 'allowed', 'meaning'], rows);
};

const KIB = 1024;
const LIMITS: { readonly [L in keyof typeof WIRE_LIMITS]: string } = {
  messageBytes: 'whole message',
  payloadBytes: '`payload` of an anomaly',
  paramsBytes: '`params` of a policy',
  proofBlobBytes: '`proof_blob` of evidence',
  refsCount: '`refs` of evidence',
  custodyCount: '`coc` of evidence',
  idBytes: 'an id',
  stringBytes: 'any other text',
};

const limits = async (): Promise<string> => {
  const rows = Object.entries(LIMITS).map(([name, what]) => {
    const most = WIRE_LIMITS[name as keyof typeof WIRE_LIMITS];
    const isLarge = most >= 64 * KIB;
    const unit = isLarge ? 'KiB' : name.endsWith('Count') ? 'entries' : 'bytes';
    return [what, `${isLarge ? most / KIB : most} ${unit}`];
  });
  return table(['of', 'at most'], rows);
};

const MAKERS: { readonly [what: string]: (name: string) => Promise<string> } = {
  settings,
  rules,
  genesis,
  rule: () => fields(shapeOf(policyRuleSchema)),
  payload: () => fields(shapeOf(anomalyPayloadSchema)),
  limits,
};

const MARKED = /(<!-- generated: (\w+) ?([\w-]*) -->\n)[\s\S]*?(<!-- end -->)/g;

/** The page with each generated part made anew. */
export const regenerated = async ({ text }: Page): Promise<string> => {
  const parts = await Promise.all(
    [...text.matchAll(MARKED)].map(([, , what, name]) => {
      const make = MAKERS[what!];
      if (make === undefined) throw new Error(`nothing makes ${what}`);
      return make(name!);
    }),
  );
  return text.replace(
    MARKED,
    (_all, begin: string, _what, _name, end: string) => `${begin}\n${parts.shift()}\n\n${end}`,
  );
};
