/** `suspend`, `resume`, `restart`, `kill`: OTP's sys verbs for one actor. */
import type { ControlClient } from '#runtime/control/control.ts';
import { EXIT } from './command.ts';
import { SUMMARIES } from './summaries.ts';
import { commandOf, type Verb, verb } from './verb.ts';

const sysVerb = (
  name: 'suspend' | 'resume' | 'restart' | 'kill',
  explained: string,
  done: string,
): Verb =>
  verb({
    name,
    summary: SUMMARIES[name],
    usage: `<actor> [-o json]\n\n${explained}`,
    options: {},
    positionals: ['the actor'],
    optional: 0,
    isOfActor: true,
    run: async ({ node, io }, { positionals: [path] }) => {
      const call: ControlClient['kill'] = node[name];
      await call(path!);
      io.out(io.json ? JSON.stringify({ ok: true }) : `${path} ${done}`);
      return EXIT.ok;
    },
  });

export const SYS_VERBS = {
  suspend: sysVerb(
    'suspend',
    'Messages wait in its mailbox until that is full, and requests to it time out. A resume or a restart ends the pause.',
    'is suspended',
  ),
  resume: sysVerb('resume', 'The waiting messages are handled in order.', 'goes on'),
  restart: sysVerb(
    'restart',
    `Its io is closed within its shutdownMs and reopened on the same thread, and its state is reset. Its mailbox is kept.
Other actors are not affected, and its supervisor does not count a crash.`,
    'restarts',
  ),
  kill: sysVerb(
    'kill',
    'Nothing is closed cleanly, and its supervisor reacts as it does to a crash.',
    'is killed; its supervisor decides',
  ),
} as const;

export const suspend = commandOf(SYS_VERBS.suspend);
export const resume = commandOf(SYS_VERBS.resume);
export const restart = commandOf(SYS_VERBS.restart);
export const kill = commandOf(SYS_VERBS.kill);
