/**
 * Formats an explanation for a terminal. Names and reasons come from traffic and peers, so control sequences in them are
 * neutralised.
 */
import { NO_TOPOLOGY } from '#proto/expected.ts';
import type { Action } from './actions.ts';
import type { Explanation, Judgement } from './explanation.ts';
import { figure, percent } from './figures.ts';
import type { Packets } from './packets.ts';

/** Replaces control characters and line breaks with spaces. */
export const plain = (line: string): string => line.replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, ' ');

const TOPOLOGY_HINT = `  ${NO_TOPOLOGY} stands for the file that the node was started with. Pass it after the id to have it filled in.`;

const judgementLines = ({ engine, score, weight, passed, noticed }: Judgement): string[] => [
  `${engine} scores ${figure(score)}, with ${percent(weight)} of the vote`,
  ...passed.map(({ text, technique }) => `  ${text}${technique ? ` [${technique}]` : ''}`),
  ...noticed.map(({ text }) => `  ${text}`),
  ...(passed.length + noticed.length === 0 ? ['  it reports no exceeded limit'] : []),
];

const actionLines = ({ purpose, command }: Action): string[] => [`${purpose}:`, `  ${command}`];

/** A filter that already appears in a command is not repeated. */
const packetLines = ({ text, commands, bpf, displayFilter }: Packets): string[] => {
  const isUnsaid = (filter: string | null): boolean =>
    filter !== null && !commands.some(({ command }) => command.includes(filter));
  return [
    ...text,
    ...commands.flatMap(actionLines),
    ...(isUnsaid(displayFilter) ? [`Wireshark display filter: ${displayFilter}`] : []),
    ...(isUnsaid(bpf) ? [`tcpdump filter: ${bpf}`] : []),
  ];
};

const section = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];

export const explanationText = (of: Explanation): string => {
  const { confidence, threshold, ceiling, calibration } = of;
  const sure =
    confidence === null || threshold === null
      ? []
      : [`Confidence ${figure(confidence)}; ${figure(threshold)} was needed to report it.`];
  const lines = [
    `${of.kind} ${of.id}`,
    of.headline,
    ...section('What was seen', of.seen?.text ?? []),
    ...section('Which packets show it', of.packets === null ? [] : packetLines(of.packets)),
    ...section('What the engines said', of.engines.flatMap(judgementLines)),
    ...section('What decided it', [
      ...(ceiling ? [ceiling.text] : sure),
      ...(calibration ? [calibration.text] : []),
      ...of.alternatives,
    ]),
    ...section('What the committee decided', of.committee),
    ...section('What the agents did', of.agents),
    ...section("Operator's verdict", of.judgement),
    ...section('What you can do', of.actions.flatMap(actionLines)),
    ...(of.actions.some(({ command }) => command.includes(NO_TOPOLOGY)) ? [TOPOLOGY_HINT] : []),
    ...section('What is not known', of.missing),
  ];
  return lines.map(plain).join('\n');
};
