import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { encodeGenesis } from '#proto/genesis.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { calmRun } from '#test/kit/node/calm-run.ts';
import { FEW_THREADS } from '#test/kit/node/few-threads.ts';
import { NO_SPARE, ownPorts } from '#test/kit/node/local-node.ts';
import {
  cybermesh,
  type Finished,
  launchCybermesh,
  ROOT,
  type Running,
  temporaryFolder,
} from '#test/kit/node/processes.ts';
import {
  apiPlaces,
  genesisSet,
  startValidator,
  type ValidatorPlace,
} from '#test/kit/node/validator-process.ts';
import { freePlaces, prepareValidators, type ValidatorName } from '#test/kit/node/validators.ts';

const made = temporaryFolder('cybermesh-bad-');
const at = (name: string): string => path.join(made.path, name);
const topology = path.join(ROOT, 'config/local.yaml');

/** A small node that holds its data folder while others are started beside it. */
const FIXTURES = path.join(ROOT, 'test/runtime/fixtures-start');
let first: Running;

const asOptions = (sets: readonly string[]): string[] => sets.map((one) => `--set=${one}`);

beforeAll(async () => {
  const actors = ['--actors', path.join(FIXTURES, 'actors')];
  const line = ['start', path.join(FIXTURES, 'tick.yaml'), ...actors];
  first = launchCybermesh([...line, `--set=node.dataDir=${at('first')}`]);
  await first.saw(/ticker is up/);
});
afterAll(async () => {
  first.signal('SIGINT');
  expect((await first.done).code).toBe(0);
  made.remove();
});

/** Starts another node, on unused ports unless `sets` overrides them. */
const another = async (folder: string, sets: readonly string[], source = 'none') => {
  const ports = await ownPorts();
  const threads = [NO_SPARE, ...FEW_THREADS];
  const options = asOptions([...ports.set, ...threads, `node.dataDir=${at(folder)}`, ...sets]);
  return cybermesh(['start', topology, `--source=${source}`, ...options, '--for=60s']);
};

const FILE_HEADER_BYTES = 24;
const RECORD_HEADER_BYTES = 16;

/** Counts the complete packets in a libpcap file. */
const packetsIn = (file: Buffer): number => {
  let count = 0;
  for (let at = FILE_HEADER_BYTES; ; count++) {
    if (at + RECORD_HEADER_BYTES > file.length) return count;
    at += RECORD_HEADER_BYTES + file.readUInt32LE(at + 8);
    if (at > file.length) return count;
  }
};

/** The error message for the user, which is the last line of stderr. */
const verdict = ({ stderr }: Finished): string => stderr.trim().split('\n').at(-1) ?? '';

test('an unknown key and a wrong unit in a topology are both named at once, each with its line and column', async () => {
  const text = readFileSync(topology, 'utf8')
    .replace('backend: noop', 'backnd: noop')
    .replace('periodS: 10', 'periodS: 10s');
  const file = at('bad.yaml');
  writeFileSync(file, text);
  const place = (word: string): string => {
    const before = text.slice(0, text.indexOf(word)).split('\n');
    return `${before.length}:${before.at(-1)!.length + 1}`;
  };
  const done = await cybermesh(['start', file]);
  expect(done.code).toBe(78);
  expect(done.stderr).toContain(
    `${file}:${place('backnd')} enforcer.config.backnd: unknown key; did you mean backend?`,
  );
  expect(done.stderr).toContain(`${file}:${place('10s')} supervise.intensity.periodS: expected`);
  expect(verdict(done)).toBe('2 errors in the configuration; nothing was started');
});

test('a source that is missing, no capture or no table of flows is refused before anything starts', async () => {
  writeFileSync(at('noise.pcap'), 'neither pcap nor pcapng');
  writeFileSync(at('wrong.csv'), 'a,b,c\n1,2,3\n');
  const refusals = {
    'pcap:missing.pcap': /missing\.pcap does not exist/,
    'pcap:noise.pcap': /noise\.pcap is not a capture/,
    'flows:wrong.csv': /wrong\.csv is not a table of flows: .*missing: src_port/,
  };
  for (const [source, reason] of Object.entries(refusals)) {
    const [kind, name] = source.split(':');
    const done = await cybermesh(['start', topology, `--source=${kind}:${at(name!)}`]);
    expect([done.code, reason.test(done.stderr)], done.stderr).toEqual([78, true]);
  }
});

test.each(['validator', 'enforcer'])(
  'a wrong pin of the genesis ends the start of the %s as bad configuration',
  async (role) => {
    writeFileSync(at('other-genesis.json'), encodeGenesis(testGenesis()));
    const sets = [`node.dataDir=${at(role)}`, `genesis.file=${at('other-genesis.json')}`];
    const done = await cybermesh([
      'start',
      path.join(ROOT, `config/${role}.yaml`),
      ...asOptions(sets),
    ]);
    expect([done.code, verdict(done)]).toEqual([
      78,
      expect.stringMatching(/other-genesis\.json: .* pinned is 0{64}; correct genesis\.file or/),
    ]);
  },
);

test('of a truncated capture everything before the cut is used, and the place of the cut is told', async () => {
  const { capture, stdout, stderr, expected } = await calmRun();
  const packets = packetsIn(readFileSync(capture));
  const log = stderr.split('\n').filter((line) => line.startsWith('{'));
  const said = log.map((line) => JSON.parse(line) as { readonly msg: string });
  expect(said).toContainEqual(expect.objectContaining({ msg: 'capture read', packets }));
  expect(stderr).toContain(`${path.basename(capture)} is truncated after packet ${packets}`);
  const { stages } = JSON.parse(stdout) as { readonly stages: { readonly published: number } };
  expect(stages.published).toBeGreaterThanOrEqual(expected.length);
});

test('a second process on the same data folder is refused by the name of the first', async () => {
  const done = await another('first', []);
  expect(done.code).toBe(1);
  expect(verdict(done)).toContain(`${at('first')} is in use by process `);
});

test('a port that is in use is named, of the API as of a validator', async () => {
  const other = createServer().listen(0, '127.0.0.1');
  await once(other, 'listening');
  const { port } = other.address() as AddressInfo;
  prepareValidators(made.path);
  const [listen, api] = [await freePlaces(), await apiPlaces()];
  const usual = { folder: made.path, listen, api };
  const refusalOf = async (name: ValidatorName, place: ValidatorPlace): Promise<Finished> =>
    startValidator(place, name, genesisSet(place, name, testGenesis())).done;
  const first = await refusalOf('v1', { ...usual, api: { ...api, v1: port } });
  expect([first.code, verdict(first)]).toEqual([
    1,
    expect.stringContaining(`api: the API cannot listen on 127.0.0.1:${port}: the port is in use`),
  ]);
  const second = await refusalOf('v2', { ...usual, listen: { ...listen, v2: port } });
  const address = `/ip4/127.0.0.1/tcp/${port}`;
  expect([second.code, verdict(second)]).toEqual([
    1,
    expect.stringContaining(
      `validator.replica: the address ${address} is in use by another program`,
    ),
  ]);
  other.close();
});
