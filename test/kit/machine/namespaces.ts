/**
 * Network namespaces that a test makes and removes: an attacker and a victim on one link, or with a gateway
 * between them. Nothing here touches the tables or links of the machine itself.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { ROOT } from '../node/processes.ts';
import { PATIENCE_MS } from '../test-run/patience.ts';
import type { PacketCommand } from './packet-agent.ts';
import { run, runWith } from './shell.ts';

export const isRoot = process.getuid?.() === 0;

const AGENT = path.join(ROOT, 'test/kit/machine/packet-agent.ts');

/** Settings of a network stack, as /proc/sys/net names them. */
type NetworkSettings = { readonly [name: string]: number | string };

/** Runs `ip` commands, given without the leading `ip`, in one batch process, because a scene needs about forty. */
export const configure = (namespace: string, ...commands: readonly string[]): void =>
  void runWith(commands.join('\n'), 'ip', '-n', namespace, '-batch', '-');

const open = new Set<Namespace>();
process.on('exit', () => {
  for (const namespace of open) namespace.remove();
});

/** A namespace with an agent in it that sends and receives packets. */
export class Namespace {
  readonly name: string;
  #agent: ChildProcess | undefined;
  readonly #waiting: ((line: string) => void)[] = [];

  constructor(name: string) {
    this.name = name;
    run('ip', 'netns', 'add', name);
    open.add(this);
    this.configure('link set lo up');
    this.set({
      // Turn off duplicate address detection, so that addresses are usable at once.
      'ipv6/conf/all/accept_dad': 0,
      'ipv6/conf/default/accept_dad': 0,
      // The listeners' backlog may be as long as they ask for.
      'core/somaxconn': 65_535,
    });
  }

  /** The agent starts at the first `ask`, because many namespaces only forward or run other programs. */
  #startAgent(): ChildProcess {
    const words = ['netns', 'exec', this.name, process.execPath, '--no-warnings', AGENT];
    const agent = spawn('ip', words, { stdio: ['pipe', 'pipe', 'inherit'] });
    createInterface({ input: agent.stdout }).on('line', (line) => this.#waiting.shift()?.(line));
    return agent;
  }

  /** Runs a program in the namespace and returns its output. Throws if it fails. */
  exec(command: string, ...args: readonly string[]): string {
    return run('ip', 'netns', 'exec', this.name, command, ...args);
  }

  configure(...commands: readonly string[]): void {
    configure(this.name, ...commands);
  }

  set(settings: NetworkSettings): void {
    const lines = Object.entries(settings).map(
      ([name, value]) => `echo ${value} > /proc/sys/net/${name}`,
    );
    this.exec('sh', '-ec', lines.join('\n'));
  }

  ask(command: PacketCommand): Promise<string | number> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () => reject(new Error(`${this.name}: no answer to ${command.op}`)),
        PATIENCE_MS,
      );
      this.#waiting.push((line) => {
        clearTimeout(timer);
        resolve(JSON.parse(line) as string | number);
      });
      this.#agent ??= this.#startAgent();
      this.#agent.stdin!.write(`${JSON.stringify(command)}\n`);
    });
  }

  /** The number of connection requests that this namespace's listeners have dropped for lack of room (ListenDrops). */
  refusedByListeners(): number {
    const [names = '', values = ''] = this.exec('grep', 'TcpExt:', '/proc/net/netstat').split('\n');
    return Number(values.split(' ')[names.split(' ').indexOf('ListenDrops')]);
  }

  /** Whether a single ping is answered. */
  pings(from: string, to: string): boolean {
    try {
      this.exec('ping', '-n', '-q', '-c', '1', '-W', '1', '-I', from, to);
      return true;
    } catch {
      return false;
    }
  }

  remove(): void {
    open.delete(this);
    this.#agent?.kill('SIGKILL');
    run('ip', 'netns', 'del', this.name);
  }
}

let count = 0;
/** Creates a namespace with a unique name that ends in `role`. */
export const fresh = (role: string): Namespace =>
  new Namespace(`cm${process.pid}-${count++}${role}`);

/** Connects two namespaces with a veth pair, whose ends are named `aName` and `bName`. */
export const link = (a: Namespace, aName: string, b: Namespace, bName: string): void => {
  a.configure(
    `link add name ${aName} type veth peer name ${bName} netns ${b.name}`,
    `link set ${aName} up`,
  );
  b.configure(`link set ${bName} up`);
};

export const give = (to: Namespace, device: string, ...addresses: readonly string[]): void => {
  to.configure(
    ...addresses.map((one) => `addr add ${one} dev ${device}${one.includes(':') ? ' nodad' : ''}`),
  );
};

/** The attacker's default address in each family. */
export const ATTACKER = { 4: '10.77.0.1', 6: 'fd77::1' } as const;
export const VICTIM = { 4: '10.77.9.2', 6: 'fd77:9::2' } as const;
/** All of the attacker's addresses, for tests of subnet boundaries: 10.77.0.1..10 and fd77::1..a. */
export const attackers = (family: 4 | 6, host: number): string =>
  family === 4 ? `10.77.0.${host}` : `fd77::${host.toString(16)}`;
const HOSTS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10] as const;

/** The address of a harmless client. */
export const CLIENT = '10.77.5.1';

export type Scene = {
  readonly attacker: Namespace;
  /** A harmless client that also reaches the victim through the gateway. Undefined without a gateway. */
  readonly client: Namespace | undefined;
  /** Routes between attacker and victim. Undefined if they share a link. */
  readonly gateway: Namespace | undefined;
  readonly victim: Namespace;
  readonly remove: () => void;
};

/** Creates the namespaces and links. Attacker and victim both listen on `ports`, for TCP and UDP. */
export const scene = async (
  ports: readonly number[],
  { gateway: wantsGateway = false } = {},
): Promise<Scene> => {
  const attacker = fresh('a');
  const victim = fresh('v');
  const gateway = wantsGateway ? fresh('g') : undefined;
  const client = wantsGateway ? fresh('c') : undefined;
  const made = { attacker, client, victim, gateway };
  const remove = (): void => {
    for (const one of [attacker, client, victim, gateway]) one?.remove();
  };
  try {
    wire(made);
    for (const port of ports) {
      for (const side of [attacker, victim]) await side.ask({ op: 'listen', port });
    }
  } catch (fault) {
    remove();
    throw fault;
  }
  return { ...made, remove };
};

const wire = ({ attacker, client, victim, gateway }: Omit<Scene, 'remove'>): void => {
  const mine = HOSTS.flatMap((host) => [`${attackers(4, host)}/24`, `${attackers(6, host)}/64`]);
  if (gateway === undefined || client === undefined) {
    link(attacker, 'wire', victim, 'wire');
    give(attacker, 'wire', ...mine);
    give(victim, 'wire', `${VICTIM[4]}/24`, `${VICTIM[6]}/64`);
    attacker.configure('route add 10.77.9.0/24 dev wire', 'route add fd77:9::/64 dev wire');
    victim.configure('route add 10.77.0.0/24 dev wire', 'route add fd77::/64 dev wire');
  } else {
    link(attacker, 'wire', gateway, 'outside');
    link(victim, 'wire', gateway, 'inside');
    give(attacker, 'wire', ...mine);
    give(victim, 'wire', `${VICTIM[4]}/24`, `${VICTIM[6]}/64`);
    give(gateway, 'outside', '10.77.0.254/24', 'fd77::fe/64');
    give(gateway, 'inside', '10.77.9.254/24', 'fd77:9::fe/64');
    link(client, 'wire', gateway, 'beside');
    give(client, 'wire', `${CLIENT}/24`);
    give(gateway, 'beside', '10.77.5.254/24');
    client.configure('route add default via 10.77.5.254');
    gateway.set({ 'ipv4/ip_forward': 1, 'ipv6/conf/all/forwarding': 1 });
    attacker.configure('route add default via 10.77.0.254', 'route add default via fd77::fe');
    victim.configure('route add default via 10.77.9.254', 'route add default via fd77:9::fe');
  }
};

/** Sends `sent` datagrams and returns how many arrive, waiting about 100 ms for missing ones. `arrivesAt` is their port after NAT. */
export const arrivals = async (
  sender: Namespace,
  receiver: Namespace,
  { arrivesAt, ...flow }: { from: string; to: string; port: number; arrivesAt?: number },
  sent = 5,
): Promise<number> => {
  const [from, port] = [flow.from, arrivesAt ?? flow.port];
  await receiver.ask({ op: 'received', from, port });
  await sender.ask({ op: 'udp', ...flow, count: sent });
  let arrived = 0;
  for (let k = 0; k < 8 && arrived < sent; k++) {
    await pause(k === 0 ? 2 : 15);
    arrived += Number(await receiver.ask({ op: 'received', from, port }));
  }
  return arrived;
};
