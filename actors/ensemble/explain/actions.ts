/** What an operator can do next, as commands that can be copied unchanged. */
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { allowanceFor, NO_TOPOLOGY } from '#proto/expected.ts';
import { isDenial } from '#proto/threats.ts';
import { quoted, siteWords } from '#runtime/cli/shell-words.ts';
import type { Known, KnownPolicy } from './known.ts';
import { protectionOf } from './protection.ts';
import { isStorm } from './storms.ts';

export type Action = { readonly purpose: string; readonly command: string };

/** What the node was started with, or only its data folder. */
export type Site =
  | { readonly file: string; readonly sets: readonly string[] }
  | { readonly dataDir: string };

/** With more addresses than this, the command would be too long to be useful. */
const TARGETS_MAX = 8;

/** Inserts `--` if an argument begins with a dash, so that it is not parsed as an option. */
const wordsOf = (words: readonly string[]): string =>
  [...(words.some((word) => word.startsWith('-')) ? ['--'] : []), ...words.map(quoted)].join(' ');

const wordsOfSite = (site: Site): string =>
  'file' in site ? siteWords(site.file, site.sets) : `--data ${quoted(site.dataDir)}`;

/** Suggests `judge` until an operator has given a verdict. */
const judging = ({ anomaly }: Known, file: string): readonly Action[] => {
  if (anomaly === undefined || anomaly.judgement !== undefined) return [];
  const command = `node runtime judge ${file} ${wordsOf([anomaly.id, 'right'])}`;
  return [{ purpose: 'judge the incident as right, wrong or expected', command }];
};

/** Suggests `replay` if the evidence is available. */
const replaying = ({ anomaly }: Known, site: Site | undefined): readonly Action[] => {
  if (anomaly === undefined || (anomaly.chain?.evidence ?? null) === null) return [];
  const place = site === undefined ? '' : `${wordsOfSite(site)} `;
  const command = `node runtime replay ${place}${wordsOf([anomaly.id])}`;
  return [{ purpose: 'replay the decision from its evidence', command }];
};

/** Suggests a block of the source, unless it cannot be blocked or an operator has found it harmless. */
const blocking = (
  known: Known,
  payload: AnomalyPayload | undefined,
  file: string,
): readonly Action[] => {
  const { srcIp: source = '', judgement } = known.anomaly ?? {};
  if (source === '' || protectionOf(known) !== undefined) return [];
  if (judgement?.word === 'wrong' || judgement?.word === 'expected') return [];
  if (payload !== undefined && isStorm(payload)) return [];
  const doubt = payload?.spoofable === true ? ' (its address may be spoofed or shared)' : '';
  const command = `node runtime decisions add ${file} --block ${quoted(source)} --for 1h`;
  return [{ purpose: `block the source by hand${doubt}`, command }];
};

/** The rate limit of a flood names its victim, whom an allowance would leave unprotected. So a single source is allowed instead. */
const allowing = (
  { anomaly }: Known,
  { action, targets }: KnownPolicy,
  decisions: (verb: string, words: readonly string[], options: string) => string,
): readonly Action[] => {
  const isOfVictim = isDenial(anomaly?.type) && targets.includes(anomaly?.dstIp ?? '');
  const source = isOfVictim ? (anomaly?.srcIp ?? '') : '';
  const spared = source === '' ? targets : [source];
  if (action === 'allow' || spared.length === 0 || spared.length > TARGETS_MAX) return [];
  const cost = isOfVictim && source === '' ? '; no flood against it is limited then' : '';
  const purpose = `allow ${spared.join(', ')} for a day, whatever is detected${cost}`;
  return [{ purpose, command: decisions('allow', spared, ' --for 24h') }];
};

/** `site` is undefined if the user has not said where the node is. */
export const actionsOf = (
  known: Known,
  payload: AnomalyPayload | undefined,
  site: Site | undefined,
): readonly Action[] => {
  const { policy, enforcement, anomaly } = known;
  const file = site !== undefined && 'file' in site ? wordsOfSite(site) : NO_TOPOLOGY;
  const decisions = (verb: string, words: readonly string[], options = ''): string =>
    `node runtime decisions ${verb} ${file}${options} ${wordsOf(words)}`;
  const actions: Action[] = [];
  if (enforcement?.brake) {
    const command = `node runtime panic ${file} --end`;
    actions.push({
      purpose: 'release the emergency brake, so that policies are enforced',
      command,
    });
  }
  if (policy?.active === true) {
    const { id } = policy;
    if (policy.enforcement?.status === 'held') {
      actions.push({ purpose: 'approve the held policy', command: decisions('approve', [id]) });
    }
    actions.push({ purpose: 'remove the policy', command: decisions('delete', [id]) });
    actions.push(...allowing(known, policy, decisions));
    // Most attacks that complete their connections go on under a rate limit. That of command and control names the server.
    const isLimited = policy.action === 'rate_limit' && anomaly?.type !== 'malware_c2';
    if (isLimited) actions.push(...blocking(known, payload, file));
  } else if (anomaly?.judgement?.word === 'expected') {
    const allowance = allowanceFor(anomaly, file);
    if (allowance !== undefined) actions.push(allowance);
  } else actions.push(...blocking(known, payload, file));
  return [...actions, ...judging(known, file), ...replaying(known, site)];
};
