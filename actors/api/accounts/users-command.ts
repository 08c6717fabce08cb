/** `users`: who may log in to the API. */
import { actionIn, readArguments } from '#runtime/cli/arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from '#runtime/cli/command.ts';
import { summaries } from '../summaries.ts';
import { type Accounts, changeAccounts, NAME, NAME_RULE, readAccounts, type User } from './file.ts';
import { ROLES, type Role } from './identity.ts';
import { keepPassword, readPassword } from './passwords.ts';
import { readSecret } from './secret-input.ts';
import { done, SET, TOPOLOGY, withAccounts } from './topology-accounts.ts';

export const isRole = (word: string | undefined): word is Role =>
  (ROLES as readonly (string | undefined)[]).includes(word);

const list = (io: CliIo, file: string): number => {
  const { users } = readAccounts(file);
  if (io.json) {
    io.out(JSON.stringify(users.map(({ name, role, madeAtMs }) => ({ name, role, madeAtMs }))));
  } else if (users.length === 0) io.out('there are no users; add one with: users add <name>');
  else {
    const width = Math.max(...users.map(({ name }) => name.length));
    for (const { name, role } of users) io.out(`${name.padEnd(width)}  ${role}`);
  }
  return EXIT.ok;
};

const find = ({ users }: Accounts, name: string): User => {
  const found = users.find((one) => one.name === name);
  if (found === undefined) throw new Error(`there is no user ${name}`);
  return found;
};

const newPassword = async (): Promise<string> => {
  const given = await readSecret();
  const password = given.ok ? readPassword(given.value) : given;
  if (!password.ok) throw new Error(password.error);
  return keepPassword(password.value);
};

const add = async (io: CliIo, file: string, name: string, role: Role): Promise<number> => {
  if (!NAME.test(name)) {
    return failure(io, NAME_RULE);
  }
  const unused = (now: Accounts): Accounts => {
    if (now.users.some((one) => one.name === name)) throw new Error(`there is a user ${name}`);
    return now;
  };
  unused(readAccounts(file));
  const password = await newPassword();
  const user = { name, role, madeAtMs: Date.now(), password };
  changeAccounts(file, (now) => ({ ...unused(now), users: [...now.users, user] }));
  return done(io, name, `may log in as ${role}`);
};

const remove = (io: CliIo, file: string, name: string): number => {
  changeAccounts(file, (now) => {
    const gone = find(now, name);
    return { ...now, users: now.users.filter((one) => one !== gone) };
  });
  return done(io, name, 'is removed, and logged out');
};

const change = async (io: CliIo, file: string, name: string): Promise<number> => {
  find(readAccounts(file), name);
  const password = await newPassword();
  changeAccounts(file, (now) => {
    const old = find(now, name);
    return { ...now, users: now.users.map((one) => (one === old ? { ...one, password } : one)) };
  });
  return done(io, name, 'has a new password, and is logged out');
};

const KINDS = { ...SET, role: { type: 'string' } } as const;

export const users: Command = {
  summary: summaries.users,
  usage: `users add|remove|password <name> [topology] [--role viewer|operator|admin] [--set path=value]
       node runtime users list [topology] [-o json]

Manages the API users of that topology (by default ${TOPOLOGY}). A running node applies changes at once: a user who
is removed or gets a new password is logged out. The password is read from a prompt or from standard input.
  --role viewer   what a new user may do: look (the default), act, or administer`,
  changes: (args) => {
    const action = actionIn(args, KINDS);
    return action === 'list' ? undefined : action;
  },
  run: async (args, io) => {
    const named = actionIn(args, KINDS) === 'list' ? [] : ['the name of the user'];
    const parsed = readArguments(
      args,
      KINDS,
      ['an action (add, list, remove, password)', ...named],
      1,
    );
    if (!parsed.ok) return refuse(io, users, parsed.error);
    const { options, positionals } = parsed.value;
    const { set, role = 'viewer' } = options;
    const [word = '', ...rest] = positionals;
    const name = word === 'list' ? '' : rest.shift()!;
    const topology = rest[0] ?? TOPOLOGY;
    if (!isRole(role)) return refuse(io, users, `--role takes ${ROLES.join(', ')}, not ${role}`);
    if (options.role !== undefined && word !== 'add') {
      return refuse(io, users, '--role goes with add; remove the user first to give another one');
    }
    const actions: { readonly [word: string]: (file: string) => Promise<number> | number } = {
      list: (file) => list(io, file),
      add: (file) => add(io, file, name, role),
      remove: (file) => remove(io, file, name),
      password: (file) => change(io, file, name),
    };
    const act = Object.hasOwn(actions, word) ? actions[word] : undefined;
    if (act === undefined) return refuse(io, users, `unknown action ${word}`);
    return withAccounts(io, topology, set, act);
  },
};
