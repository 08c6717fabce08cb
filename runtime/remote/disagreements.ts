/**
 * Compares another node's greeting with the topology here. Nodes whose topologies differ still connect, because a change reaches one
 * machine after the other. So the differences are logged, and `status` shows them while they last.
 */
import { unixMs } from '#native/clock.ts';
import { firstOf, plain } from '#proto/text.ts';
import type { Nodes } from '../spec.ts';
import type { Hello } from './hello.ts';
import type { Stage } from './stage.ts';

type Node = Nodes['all'][number];

const MINUTE_MS = 60_000;
/** A smaller difference between two clocks is not reported. */
const SKEW_MS_MAX = MINUTE_MS;
/** How often nodes greet each other again. A clock may be set while they are connected. */
export const GREETING_MS = MINUTE_MS;
const PATHS_SHOWN = 8;
/** An address that only says where a node listens, and not where the others reach it. */
const ANY_HOST = /^\/(?:ip4\/0\.0\.0\.0|ip6\/::)\//;

/** `here` maps the path of each actor of the tree to its node, as the topology of the node `me` has it. */
const ofPlaces = (
  me: string,
  name: string,
  here: ReadonlyMap<string, string>,
  { actors }: Hello,
): readonly string[] => {
  const there = new Set(
    actors.flatMap(({ path, fingerprint }) => (fingerprint === undefined ? [] : path)),
  );
  const differing = [...here].filter(([path, at]) => there.has(path) !== (at === name));
  return [...Map.groupBy(differing, ([, at]) => at)].map(([at, places]) => {
    const paths = firstOf(
      places.map(([path]) => path),
      PATHS_SHOWN,
    );
    if (at === name) return `${name} does not run ${paths}, although the topology here says so`;
    if (at === me) return `${name} and this node both run ${paths}`;
    return `${name} runs ${paths}, which the topology here places on ${at}`;
  });
};

/** How far the sender's clock is ahead of the clock here, at least. The time that the greeting has waited lowers the result. */
export const leadOf = ({ self }: Hello): number => (self ? self.atMs - unixMs() : 0);

/** A greeting that has waited looks as if its sender's clock were behind. So that is believed only if the sender has seen our lead too. */
const ofClocks = (name: string, hello: Hello): readonly string[] => {
  const aheadMs = leadOf(hello);
  const skewMs = aheadMs > 0 ? aheadMs : Math.min(-aheadMs, hello.leadMs ?? 0);
  if (!(skewMs > SKEW_MS_MAX)) return [];
  const minutes = Math.round(skewMs / MINUTE_MS);
  return [
    `the clock of ${name} is ${minutes} min ${aheadMs > 0 ? 'ahead of' : 'behind'} the clock here`,
  ];
};

const ofSelf = ({ name, address }: Node, self: NonNullable<Hello['self']>): readonly string[] => {
  const found: string[] = [];
  if (self.name !== name) found.push(`the node with the key of ${name} calls itself ${self.name}`);
  if (self.address !== address && !ANY_HOST.test(self.address)) {
    found.push(
      `${name} gives its address as ${self.address}, but nodes.${name}.address here is ${address}`,
    );
  }
  return found;
};

/** Is given each greeting of a node that is reached, and the reasons why actors that run there cannot be used. */
export type Compare = (hello: Hello, misfits: readonly string[]) => void;

export const comparing = (stage: Stage, me: string, node: Node): Compare => {
  // A network thread that has died may have left its findings in `status`.
  let known: readonly string[] | undefined =
    stage.incarnation(stage.programOf(node.name)) > 0 ? undefined : [];
  return (hello, misfits) => {
    const own = [
      ...(hello.self ? ofSelf(node, hello.self) : []),
      ...ofClocks(node.name, hello),
      ...ofPlaces(me, node.name, stage.placement(), hello),
    ].map((text) => plain(text));
    for (const text of own) if (!known?.includes(text)) stage.log('warn', text);
    const all = [...own, ...misfits.map((text) => plain(text))];
    if (all.join('\n') !== known?.join('\n')) stage.disagree(node.name, all);
    known = all;
  };
};
