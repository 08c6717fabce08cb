#!/usr/bin/env node
/**
 * The launcher: `node runtime <command>`. Any Node from 20 on can read it; it goes on in this process when
 * that is new enough, else in the Node 24 that `npm ci` installed. What it runs is the bundle of the sources (bundle/), which
 * it has made before a node starts; without one it runs the sources. A published package has the bundle only.
 */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { isatty } from 'node:tty';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { madeBundle } from './bundle/folder.js';

// On SIGUSR1 Node would open its debugger, through which every user of the machine can run code in this process. Scripts for log
// rotation send that signal by habit. A listener takes it from Node; `--inspect` still works.
process.on('SIGUSR1', () => {});

const [major, minor] = process.versions.node.split('.').map(Number);
const isRecent = major > 24 || (major === 24 && minor >= 12);
const root = fileURLToPath(new URL('../', import.meta.url));
/** In the repository, or hoisted beside the package where it is installed. */
const [pinned] = ['node_modules/.bin/node', '../.bin/node']
  .map((file) => fileURLToPath(new URL(`../${file}`, import.meta.url)))
  .sort((a, b) => existsSync(b) - existsSync(a));

/** Commands that start threads by the dozen: with a bundle each costs a fraction. Others are over before one is made. */
const STARTS = ['start', 'cluster'];
const DOT_MS = 500;

/** Shows on a terminal, where somebody is waiting, that the work goes on. Returns the function that ends the display. */
const showPreparing = () => {
  if (!process.stderr.isTTY) return () => {};
  // A terminal that has hung up refuses every write, which must not end a node that was started in the background.
  process.stderr.on('error', () => {});
  process.stderr.write('preparing the first start of these sources ...');
  const dots = setInterval(() => process.stderr.write('.'), DOT_MS);
  return () => {
    clearInterval(dots);
    process.stderr.write('\n');
  };
};

const bundle = async () => {
  const found = madeBundle(root);
  const isWorthIt = STARTS.includes(process.argv[2]) && process.env.CYBERMESH_BUNDLE !== 'off';
  if (found !== undefined || !isWorthIt || !existsSync(`${root}node_modules/rolldown`))
    return found;
  const end = showPreparing();
  const maker = spawn(process.execPath, [`${root}runtime/bundle/make.ts`], { stdio: 'ignore' });
  // If it fails, the node runs from the sources, which is only slower.
  await new Promise((resolve) => maker.on('exit', resolve).on('error', resolve));
  end();
  return madeBundle(root);
};

const main = async () => {
  if (!existsSync(`${root}runtime/main.ts`)) return `${root}dist/runtime.main.mjs`;
  const folder = await bundle();
  return folder === undefined ? `${root}runtime/main.ts` : `${folder}runtime.main.mjs`;
};

/**
 * The live view of a terminal makes enough garbage for the young generation of the main thread to grow to 128 MiB. Other threads are
 * limited when they are made (thread/heaps.ts); this one can be limited only by a flag. Flags that the user has given stay as they are.
 */
const hasLiveView = process.argv[2] === 'start' && isatty(1);
const hasOwnFlags =
  process.execArgv.length > 0 || /semi.space/.test(process.env.NODE_OPTIONS ?? '');
const needsFlag = hasLiveView && !hasOwnFlags;
const again = [
  ...(needsFlag ? ['--max-semi-space-size=4'] : process.execArgv),
  fileURLToPath(import.meta.url),
  ...process.argv.slice(2),
];

/** Starts the pinned Node and stands for it: its signals, its exit code, its death. */
const delegate = () => {
  // The channel tells the child when we are killed without a chance to forward anything: see main.ts.
  const child = spawn(pinned, again, {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, PINNED_NODE: pinned },
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR2']) {
    process.on(signal, () => child.kill(signal));
  }
  child.on('error', (fault) => {
    // A program whose loader is missing fails as if the program itself were.
    const lacksLoader = fault.code === 'ENOENT' && existsSync(pinned);
    const remedy = lacksLoader
      ? 'It needs glibc in its usual place, which Alpine and NixOS lack: use another system, or a container of one.'
      : 'Run "npm ci" first.';
    console.error(`cannot start ${pinned}: ${fault.message}\n${remedy}`);
    process.exit(1);
  });
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code ?? 1);
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
    // The first process of a container ignores its own signals, and would end with 0.
    process.exit(128 + constants.signals[signal]);
  });
};

if (isRecent) {
  // The channel to a parent, such as a process manager, would not survive.
  if (needsFlag && !process.connected)
    process.execve(process.execPath, [process.execPath, ...again], process.env);
  await import(pathToFileURL(await main()).href);
} else if (process.env.PINNED_NODE === pinned) {
  console.error(
    `${pinned} is Node ${process.versions.node}; 24.12 or newer is needed. Run "npm ci".`,
  );
  process.exit(1);
} else {
  // The pinned Node gets the same flags, and cannot open the debugger's port while this process holds it.
  const flags = [...process.execArgv, process.env.NODE_OPTIONS].join(' ');
  if (flags.includes('--inspect')) (await import('node:inspector')).close();
  delegate();
}
