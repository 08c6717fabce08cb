/** What an operator can do next, as commands that can be copied unchanged. */
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { allowanceFor, NO_TOPOLOGY } from '#proto/expected.ts';
import { quoted, siteWords } from '#runtime/cli/shell-words.ts';
import type { Known } from './known.ts';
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
    const { id, targets, action } = policy;
    if (policy.enforcement?.status === 'held') {
      actions.push({ purpose: 'approve the held policy', command: decisions('approve', [id]) });
    }
    actions.push({ purpose: 'remove the policy', command: decisions('delete', [id]) });
    if (action !== 'allow' && targets.length > 0 && targets.length <= TARGETS_MAX) {
      const purpose = `allow ${targets.join(', ')} for a day, whatever is detected`;
      actions.push({ purpose, command: decisions('allow', targets, ' --for 24h') });
    }
    return [...actions, ...judging(known, file), ...replaying(known, site)];
  }
  const source = anomaly?.srcIp ?? '';
  const isBlockable =
    source !== '' &&
    protectionOf(known) === undefined &&
    (payload === undefined || !isStorm(payload));
  if (anomaly?.judgement?.word === 'expected') {
    const allowance = allowanceFor(anomaly, file);
    if (allowance !== undefined) actions.push(allowance);
  } else if (isBlockable && anomaly?.judgement?.word !== 'wrong') {
    const doubt = payload?.spoofable === true ? ' (its address may be spoofed or shared)' : '';
    const command = `node runtime decisions add ${file} --block ${quoted(source)} --for 1h`;
    actions.push({ purpose: `block the source by hand${doubt}`, command });
  }
  return [...actions, ...judging(known, file), ...replaying(known, site)];
};
