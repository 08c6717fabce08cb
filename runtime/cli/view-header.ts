/** Builds the header of the live view, which describes the node. */
import type { TreeNode } from '#runtime/actor.ts';
import type { ViewHeader } from '#runtime/live/status-view.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import { actorsOf, type TopologyView } from '#runtime/topology/view.ts';

type Source = { readonly kind?: string; readonly path?: string };

/** Describes the traffic source briefly, and labels synthetic traffic as such. */
const sourceWords = (view: TopologyView): string => {
  const telemetry = actorsOf(view, 'telemetry')[0]?.config as { readonly source?: Source };
  const { kind, path } = telemetry?.source ?? {};
  if (kind === undefined) return '';
  if (kind === 'synthetic') return 'synthetic traffic (made up, attacks included)';
  return path === undefined ? kind : `${kind} ${path}`;
};

/** Returns the address that the API has reported in its `url` fact, or the configured address until then. */
const apiAddress = (view: TopologyView, tree: TreeNode | undefined): string => {
  const api = actorsOf(view, 'api')[0];
  if (api === undefined) return '';
  const nodes = tree === undefined ? [] : actorNodes(tree);
  const said = nodes.find((node) => node.path === api.path)?.facts?.url;
  if (said !== undefined) return said;
  const { host = '127.0.0.1', port } = api.config as {
    readonly host?: string;
    readonly port?: number;
  };
  const url = `http://${host.includes(':') ? `[${host}]` : host}:${port}/api/v1`;
  return typeof port === 'number' && port > 0 && URL.canParse(url) ? url : '';
};

export const viewHeader = (
  view: TopologyView,
  file: string,
  startedAtMs: number,
  tree: TreeNode | undefined,
): ViewHeader => ({
  node: view.node.name,
  topology: file,
  startedAtMs,
  source: sourceWords(view),
  api: apiAddress(view, tree),
});
