/** Exporters of flows that others wrote. Each reads a capture file, and sends to ports of the loopback interface. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { FILE_HEADER_BYTES, RECORD_BYTES } from '#test/lab/packet.ts';
import { launch, type Running } from '../node/processes.ts';

export type Order = {
  readonly capture: string;
  /** For the program's own files. */
  readonly folder: string;
  /** Where it is to send each of its forms, by their names. */
  readonly ports: ReadonlyMap<string, number>;
};

export type ExporterProgram = {
  readonly name: string;
  readonly programs: readonly string[];
  /** The settings of each form in which it tells flows. */
  readonly forms: { readonly [name: string]: readonly string[] };
  /** Resolves to its processes when they have the capture. They may go on sending after that, and some never end. */
  readonly start: (order: Order) => Promise<readonly Running[]>;
};

const addressOf = (port: number): string => `127.0.0.1:${port}`;

export const SOFTFLOWD: ExporterProgram = {
  name: 'softflowd',
  programs: ['softflowd'],
  forms: {
    'NetFlow v5': ['-v', '5'],
    'NetFlow v9': ['-v', '9'],
    IPFIX: ['-v', '10'],
    'IPFIX of both directions': ['-v', '10', '-b'],
  },
  start: async ({ capture, folder, ports }) =>
    [...ports].map(([form, port]) => {
      const places = ['-n', addressOf(port), '-c', 'none', '-p', path.join(folder, `${port}.pid`)];
      return launch('softflowd', ['-a', '-r', capture, ...places, ...SOFTFLOWD.forms[form]!]);
    }),
};

/** The settings of pmacctd, with one plugin for each form. `capture` may be `-`, for standard input. */
export const pmacctSettings = ({ capture, folder, ports }: Order): string => {
  const plugins = [...ports].map(([form, port]) => {
    const [kind, ...settings] = PMACCT.forms[form]!;
    const lines = [...settings, `${kind}_receiver: ${addressOf(port)}`];
    return {
      name: `${kind}[p${port}]`,
      lines: lines.map((line) => line.replace(':', `[p${port}]:`)),
    };
  });
  const file = path.join(folder, 'pmacctd.conf');
  const head = [`pcap_savefile: ${capture}`, `plugins: ${plugins.map(({ name }) => name).join()}`];
  writeFileSync(file, `${[...head, ...plugins.flatMap(({ lines }) => lines)].join('\n')}\n`);
  return file;
};

export const PMACCT: ExporterProgram = {
  name: 'pmacct',
  programs: ['pmacctd'],
  forms: {
    'NetFlow v5': ['nfprobe', 'nfprobe_version: 5'],
    'NetFlow v9': ['nfprobe', 'nfprobe_version: 9'],
    IPFIX: ['nfprobe', 'nfprobe_version: 10'],
    'IPFIX with microseconds': ['nfprobe', 'nfprobe_version: 10', 'nfprobe_tstamp_usec: true'],
    sFlow: ['sfprobe'],
  },
  start: async (order) => [launch('pmacctd', ['-f', pmacctSettings(order)])],
};

export const FPROBE: ExporterProgram = {
  name: 'fprobe',
  programs: ['fprobe'],
  forms: { 'NetFlow v5': [] },
  start: async ({ capture, ports }) =>
    [...ports.values()].map((port) => {
      // It stays in the foreground, has room for all packets at once, and keeps a flow for a second.
      const words = `fprobe -i - -l 2 -f ip -q 100000 -s 1 -d 1 ${addressOf(port)}`;
      return launch('sh', ['-c', `exec ${words} < "$0"`, capture]);
    }),
};

/** Of a capture that the lab has written, in hexadecimal, filled up to the lengths that they had. */
const framesOf = (capture: string): readonly string[] => {
  const file = readFileSync(capture);
  const frames: string[] = [];
  for (let at = FILE_HEADER_BYTES; at < file.length; ) {
    const [kept, length] = [file.readUInt32BE(at + 8), file.readUInt32BE(at + 12)];
    at += RECORD_BYTES + kept;
    frames.push(file.toString('hex', at - kept, at).padEnd(2 * length, '0'));
  }
  return frames;
};

/** A simulated port drops what comes beyond a hundred frames, and the switch takes 32 between two commands. */
const FRAMES_AT_ONCE = 32;

/** A switch whose ports are simulated: it needs no rights, and touches no network of the machine. */
export const OPEN_VSWITCH: ExporterProgram = {
  name: 'Open vSwitch',
  programs: ['ovs-vswitchd'],
  forms: {
    'NetFlow v5': ['netflow'],
    IPFIX: ['ipfix', 'sampling=1', 'cache_active_timeout=1', 'cache_max_flows=10000'],
    'IPFIX of one packet in 16': ['ipfix', 'sampling=16'],
    sFlow: ['sflow', 'sampling=1', 'agent="127.0.0.1"'],
  },
  start: async ({ capture, folder, ports }) => {
    const env = {
      PATH: process.env.PATH,
      OVS_RUNDIR: folder,
      OVS_LOGDIR: folder,
      OVS_DBDIR: folder,
    };
    const start = (program: string, ...words: readonly string[]): Running =>
      launch(program, words, { env: { ...env, OVS_SYSCONFDIR: folder } });
    const succeed = async (program: string, ...words: readonly string[]): Promise<void> => {
      const { code, stderr } = await start(program, ...words).done;
      if (code !== 0) throw new Error(`${program} ended with ${code}: ${stderr}`);
    };
    await succeed('ovsdb-tool', 'create');
    const database = start('ovsdb-server', `--remote=punix:${folder}/db.sock`);
    await database.saw(/ovsdb-server \(Open vSwitch\)/);
    const simulated = ['--enable-dummy=override', '--disable-system', '--disable-system-route'];
    const running = [start('ovs-vswitchd', '--pidfile', ...simulated), database];
    const exporters = [...ports].flatMap(([form, port]) => {
      const [table, ...settings] = OPEN_VSWITCH.forms[form]! as [string, ...string[]];
      const made = [`--id=@${table}`, 'create', table, `targets="${addressOf(port)}"`, ...settings];
      return ['--', 'set', 'bridge', 'lab', `${table}=@${table}`, '--', ...made];
    });
    const bridge = 'add-br lab -- add-port lab in -- add-port lab out'.split(' ');
    await succeed('ovs-vsctl', ...bridge, ...exporters);
    await succeed('ovs-ofctl', 'add-flow', 'lab', 'in_port=in,actions=output:out');
    const frames = framesOf(capture);
    for (let k = 0; k < frames.length; k += FRAMES_AT_ONCE) {
      await succeed(
        'ovs-appctl',
        'netdev-dummy/receive',
        'in',
        ...frames.slice(k, k + FRAMES_AT_ONCE),
      );
    }
    // NetFlow tells a flow when the switch forgets it.
    await succeed('ovs-appctl', 'revalidator/purge');
    return running;
  },
};
