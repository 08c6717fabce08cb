/** The entry point that the launcher starts. It runs one command and exits with that command's code. */
import { inSources } from './bundle/stacks.ts';
import { keepCompiled } from './cli/compiled.ts';
import { standardOutput } from './cli/standard-output.ts';
import { avoidExitDeadlock } from './exit-deadlock.ts';
import { findOwnModules } from './own-modules.ts';

const launched = process.env.PINNED_NODE !== undefined;
// Child processes must not inherit this variable.
delete process.env.PINNED_NODE;

// A disconnect means that the launcher was killed. Nothing could stop this process without it, so exit at once.
if (launched && process.channel !== undefined) {
  process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
  process.channel?.unref();
}

// EPIPE means that the reader has closed the pipe, as in `node runtime tree | head`. That is not a failure.
const onOutputError = (fault: NodeJS.ErrnoException): void => {
  if (fault.code === 'EPIPE') process.exit(0);
  process.stderr.write(`error: standard output cannot be written (${fault.code})\n`);
  process.exit(1);
};
const out = standardOutput();
// What actors print still goes through Node's own stream.
for (const stream of new Set([out, process.stdout])) stream.on('error', onOutputError);

// Map the stack of a fatal error to source lines, as is done for the crash of an actor.
process.on('uncaughtExceptionMonitor', (fault) => {
  if (fault instanceof Error && fault.stack) fault.stack = inSources(fault.stack);
});

avoidExitDeadlock();
keepCompiled(process.env);
findOwnModules();
// The compile cache and the resolver apply only to modules loaded from here on.
const { main } = await import('./cli/dispatch.ts');
process.exit(await main(process.argv.slice(2), { out, err: process.stderr }));
