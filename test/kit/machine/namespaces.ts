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

/** Commands of `ip`, each without its first word, by one process: a scene has some forty of them. */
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
      // Addresses are there at once, without a search for duplicates.
      'ipv6/conf/all/accept_dad': 0,
      'ipv6/conf/default/accept_dad': 0,
      // The listeners' backlog may be as long as they ask for.
      'core/somaxconn': 65_535,
    });
  }

  /** At the first question: many namespaces only forward, or run other programs. */
  #startAgent(): ChildProcess {
    const words = ['netns', 'exec', this.name, process.execPath, '--no-warnings', AGENT];
    const agent = spawn('ip', words, { stdio: ['pipe', 'pipe', 'inherit'] });
    createInterface({ input: agent.stdout }).on('line', (line) => this.#waiting.shift()?.(line));
    return agent;
  }

  /** Runs a program inside to its end; its output. Throws when it fails. */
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

  /** Requests for a connection that its listeners had no room for, since it was made. */
  refusedByListeners(): number {
    const [names = '', values = ''] = this.exec('grep', 'TcpExt:', '/proc/net/netstat').split('\n');
    return Number(values.split(' ')[names.split(' ').indexOf('ListenDrops')]);
  }

  /** True when one echo comes back. */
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
/** A namespace that nobody else has; its name ends with its role. */
export const fresh = (role: string): Namespace =>
  new Namespace(`cm${process.pid}-${count++}${role}`);

/** A link between two namespaces; each end is named after the other namespace's role. */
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

/** Addresses of the attacker; the first of each family is the usual one. */
export const ATTACKER = { 4: '10.77.0.1', 6: 'fd77::1' } as const;
export const VICTIM = { 4: '10.77.9.2', 6: 'fd77:9::2' } as const;
/** Further ones, for the edges of networks: 10.77.0.1..10 and fd77::1..a. */
export const attackers = (family: 4 | 6, host: number): string =>
  family === 4 ? `10.77.0.${host}` : `fd77::${host.toString(16)}`;
const HOSTS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10] as const;

/** Somebody harmless, beside the attacker. */
export const CLIENT = '10.77.5.1';

export type Scene = {
  readonly attacker: Namespace;
  /** Behind the gateway, too; undefined without one. */
  readonly client: Namespace | undefined;
  /** Forwards between the two; undefined where they share a link. */
  readonly gateway: Namespace | undefined;
  readonly victim: Namespace;
  readonly remove: () => void;
};

/** Lays out the scene; both sides listen at `ports`, TCP and UDP. */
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

/** How many of `sent` datagrams arrive; waits until they have, or nothing more can. `arrivesAt` is their port after a translation. */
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
