/** Third-party flow exporters. Each reads a capture file and exports to loopback ports. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { FILE_HEADER_BYTES, RECORD_BYTES } from '#test/lab/packet.ts';
import { launch, type Running } from '../node/processes.ts';

export type Order = {
  readonly capture: string;
  /** For the program's own files. */
  readonly folder: string;
  /** The destination port for each export format, by the format's name. */
  readonly ports: ReadonlyMap<string, number>;
};

export type ExporterProgram = {
  readonly name: string;
  readonly programs: readonly string[];
  /** The program's settings for each export format. */
  readonly forms: { readonly [name: string]: readonly string[] };
  /** Resolves to the processes once they have the capture. They may keep sending or never exit. */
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

/** Writes pmacctd's configuration, with one plugin per format. `capture` may be `-` (stdin). */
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

/** The frames of a lab capture in hexadecimal, padded with zeros to their original lengths. */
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

/** A dummy port queues at most 100 frames, and the switch reads 32 between two commands. */
const FRAMES_AT_ONCE = 32;

/** A switch with dummy ports, which needs no privileges and touches no real network. */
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
    // The switch exports a NetFlow record only when it evicts the flow.
    await succeed('ovs-appctl', 'revalidator/purge');
    return running;
  },
};
