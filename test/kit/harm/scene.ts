/** The network of the harm matrix: a victim, and beside it the clients and the attacker, with an agent in each. */
import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { type Scene, scene } from '#test/kit/machine/namespaces.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '../test-run/patience.ts';
import type { HarmCommand } from './commands.ts';

const AGENT = path.join(ROOT, 'test', 'kit', 'harm', 'agent.ts');

type Waiting = {
  readonly resolve: (answer: unknown) => void;
  readonly reject: (why: Error) => void;
};

/** A process in a namespace that answers commands, several at a time. */
export class HarmAgent {
  readonly #process: ChildProcess;
  readonly #waiting = new Map<number, Waiting>();
  #count = 0;

  constructor(namespace: string) {
    const words = ['netns', 'exec', namespace, process.execPath, '--no-warnings', AGENT];
    this.#process = spawn('ip', words, { stdio: ['pipe', 'pipe', 'inherit'] });
    createInterface({ input: this.#process.stdout! }).on('line', (line) => {
      const { id, answer, fault } = JSON.parse(line);
      const waiting = this.#waiting.get(id);
      this.#waiting.delete(id);
      if (fault === undefined) waiting?.resolve(answer);
      else waiting?.reject(new Error(fault));
    });
  }

  async ask<T>(command: HarmCommand): Promise<T> {
    const id = this.#count++;
    const timer = setTimeout(() => {
      this.#waiting.get(id)?.reject(new Error(`no answer to ${command.op}`));
    }, PATIENCE_MS);
    try {
      return (await new Promise((resolve, reject) => {
        this.#waiting.set(id, { resolve: resolve as Waiting['resolve'], reject });
        this.#process.stdin!.write(`${JSON.stringify({ id, command })}\n`);
      })) as T;
    } finally {
      clearTimeout(timer);
    }
  }

  end(): void {
    this.#process.kill('SIGKILL');
  }
}

export type HarmScene = {
  readonly world: Scene;
  readonly victim: HarmAgent;
  /** Clients and attacker have a namespace in common, and a process each. */
  readonly clients: HarmAgent;
  readonly attacker: HarmAgent;
  readonly remove: () => void;
};

export const harmScene = async (): Promise<HarmScene> => {
  const world = await scene([]);
  const victim = new HarmAgent(world.victim.name);
  const clients = new HarmAgent(world.attacker.name);
  const attacker = new HarmAgent(world.attacker.name);
  const remove = (): void => {
    for (const one of [victim, clients, attacker]) one.end();
    world.remove();
  };
  try {
    // Replies to forged addresses leave the victim and are dropped in the attacker's namespace, which does not forward.
    world.victim.configure('route add default via 10.77.0.1 dev wire onlink');
    world.victim.set({ 'ipv4/conf/all/rp_filter': 0, 'ipv4/conf/wire/rp_filter': 0 });
    await victim.ask({ op: 'serve' });
    await clients.ask({ op: 'names', at: '10.77.0.7' });
  } catch (fault) {
    remove();
    throw fault;
  }
  return { world, victim, clients, attacker, remove };
};
