/** Options of every command that reads a topology. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { err, ok, type Result } from '#proto/result.ts';
import type { ActorOption } from '#runtime/topology/actor-option.ts';
import { ACTORS_ROOT } from '#runtime/topology/actors.ts';
import type { LoadOptions } from '#runtime/topology/load.ts';

export const TOPOLOGY_OPTIONS = {
  set: { type: 'string', multiple: true },
  source: { type: 'string' },
  node: { type: 'string' },
  actors: { type: 'string' },
} as const;

const KAFKA_FORM = 'kafka:<broker>:<port>/<topic>';

/** The help text for these options. */
export const TOPOLOGY_USAGE = `  --set path=value    set anything in the tree, e.g. --set v1.replica.config.timeoutMs=2000
  --source kind:path  where traffic comes from: pcap:<file>, flows:<file>, live:<interface>, netflow:<host>:<port>,
                      zeek:<log>, eve:<log>, dns:<log>, ${KAFKA_FORM}, synthetic or none
  --node name         the node of the topology that this process runs
  --actors folder     load actors from another folder than actors/`;

/** Converts the text after the colon of `--source kind:...` to the settings of that kind of source. */
const placeOf = (
  kind: string,
  place: string,
): { readonly [setting: string]: string | number | readonly string[] } => {
  if (kind === 'live') return { interface: place };
  if (kind === 'kafka') {
    const [brokers = '', topic = ''] = place.split('/');
    return { brokers: brokers.split(','), topic };
  }
  if (kind !== 'netflow') return { path: place };
  // An IPv6 address with a port is written in brackets.
  const [, bracketed, plain, port] = /^(?:\[(.+)\]|([^:]*)):(\d+)$/.exec(place) ?? [];
  const host = bracketed ?? plain ?? place;
  return {
    ...(host === '' ? {} : { host }),
    ...(port === undefined ? {} : { port: Number(port) }),
  };
};

/** `--node name` is shorthand for `--set node.name=name`. */
export const nodeSettings = (name: string | undefined): readonly string[] =>
  name === undefined ? [] : [`node.name=${name}`];

/**
 * Converts `--source kind:path` (`live:interface`, `netflow:host:port`, `kafka:broker:port/topic`) to a setting of the telemetry
 * actor. A kind without a path (`synthetic`, `none`) has no colon.
 */
export const optionOfSource = (given: string): Result<ActorOption, string> => {
  const match = /^([a-z]+)(?::(.+))?$/i.exec(given);
  if (match === null) {
    const examples = 'pcap:capture.pcap.gz or live:eth0';
    return err(`--source takes kind:path, e.g. ${examples}, not ${given}`);
  }
  const kind = match[1]!.toLowerCase();
  const source = { kind, ...(match[2] === undefined ? {} : placeOf(kind, match[2])) };
  return ok({
    given: `--source ${given}`,
    actor: 'telemetry',
    set: `config.source=${JSON.stringify(source)}`,
    ...(kind === 'kafka' && { form: KAFKA_FORM }),
  });
};

/** Converts a command's options to the options for loading its topology. */
export const loadOptionsOf = (options: {
  readonly set?: readonly string[];
  readonly source?: string;
  readonly node?: string;
  readonly actors?: string;
}): Result<LoadOptions & { readonly actorsRoot: URL }, string> => {
  const { source: given } = options;
  const option = given === undefined ? undefined : optionOfSource(given);
  if (option?.ok === false) return option;
  const set = [...(options.set ?? []), ...nodeSettings(options.node)];
  const actorsRoot =
    options.actors === undefined
      ? ACTORS_ROOT
      : new URL(`${pathToFileURL(path.resolve(options.actors)).href.replace(/\/$/, '')}/`);
  return ok({ set, option: option?.value, env: process.env, actorsRoot });
};
