/** The test's end of scripted actors (fixtures/scripted.ts). */
import { at, type System } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';
import { type Script, scripted } from './fixtures/scripted.ts';

export const to = (path: string) => at(scripted, `.${path}`);

/** A line of the tree. */
export const scriptedLine = <More extends object>(name: string, more?: More) => ({
  ...{ name, actor: 'scripted', module: fixture('scripted') },
  ...(more as More),
});

export const run = (system: System, path: string, script: Script): Promise<boolean> =>
  system.tell(to(path), { kind: 'run', key: '', code: `${script}` });

export const note = (n: number, text = '') => ({ kind: 'note', key: '', n, text }) as const;

export const numbersOf = (system: System, path: string) =>
  system.metrics().actors.find((one) => one.path === path);

/** Waits until the actor has counted so many, and says how many it has by then. */
export const counted = (system: System, path: string, name: string, least: number) =>
  until(() => {
    const count = numbersOf(system, path)?.counters[name] ?? 0;
    return count >= least && count;
  });

export const who = async (system: System, path: string, key = ''): Promise<string> => {
  const answer = await system.ask(to(path), { kind: 'who', key }, Number.POSITIVE_INFINITY);
  return answer.ok ? answer.value.path : answer.error;
};

/** How many lanes lead to an actor. That of a sender is taken away when the sender's place is freed. */
export const lanesTo = async (system: System, path: string): Promise<number | undefined> => {
  await run(system, path, ({ fx }) => fx.gauge('lanes', fx.mailbox.inputs.length));
  await who(system, path);
  return numbersOf(system, path)?.gauges.lanes;
};

/** This incarnation stops itself in the step of its next answer. */
export const makeOneShot = async (system: System, path: string): Promise<void> => {
  const before = numbersOf(system, path)?.counters.ready ?? 0;
  await run(system, path, ({ fx }) => {
    const reply = fx.reply.bind(fx);
    fx.reply = (asker: object, answer: object) => {
      reply(asker, answer);
      fx.stop('normal');
    };
    fx.emit('ready', 1);
  });
  await counted(system, path, 'ready', before + 1);
};
