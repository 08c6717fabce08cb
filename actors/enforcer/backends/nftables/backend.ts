/**
 * The nftables backend: one table of our own, `inet cybermesh`. Each batch of changes is one transaction. The calls go
 * to a small helper process, which uses the library of `nft` (`native/nft-library.ts`) or, where that is not
 * available, runs the program.
 */
import { err, ok, type Result } from '#proto/result.ts';
import type { Backend, Fault } from '../backend.ts';
import { bringsIn, type FirewallOptions, type Listing } from '../driver.ts';
import { type Program, program } from '../program.ts';
import { NO_PROXY, optionsOf, type ProbedProxy, probeProxy } from '../proxy-options.ts';
import { setBackend } from '../set-backend.ts';
import { renewClients } from './clients.ts';
import { nftLayout } from './layout.ts';
import { parseListing } from './listing.ts';
import { changeScript, removalScript, tableScript, trialScript } from './script.ts';
import { proxyProbe } from './syn-proxy.ts';
import { FAMILY, OURS } from './table.ts';

/** nft has 32 bits for the burst of a limit. */
const LIMIT_PACKETS_MAX = 4_294_967_295;

/**
 * Lists the rules without the elements of sets. nft skips reading the elements only when it lists a whole ruleset. Querying single
 * elements does not help: nft reads the whole set to get one, and version 1.0.6 crashes when asked for 256 at once.
 */
const RULES = ['-j', '-n', '-t', 'list', 'ruleset', FAMILY];

/** Version 1.0.6 may break off its JSON at a table that has a flag, and reports no error. Our table can still be listed by itself. */
const CUT_SHORT = /"flags":\s*$/;

export const nftablesBackend = (firewall: FirewallOptions): Backend => {
  const { failsafe, exempt, netns, timeoutMs, now } = firewall;
  const nft = program({ name: 'nft', packageName: 'nftables', netns, timeoutMs });
  const script = async (text: string, ...options: readonly string[]) => {
    const run = await nft([...options, '-f', '-'], text);
    return run.ok ? ok(undefined) : run;
  };
  /** Undefined until the kernel has been asked for its SYN proxy. */
  let proxy: ProbedProxy | undefined;
  const proxyOf = async () => {
    proxy =
      optionsOf(proxy) ??
      (await probeProxy(firewall, (options) => script(proxyProbe(options), '-c')));
    return optionsOf(proxy);
  };
  return setBackend(
    {
      name: 'nftables',
      layout: nftLayout,
      refuses: (rules) =>
        rules.some(({ effect }) => effect.packets > LIMIT_PACKETS_MAX)
          ? `nft limits to at most ${LIMIT_PACKETS_MAX} packets`
          : undefined,
      // With `-c`, nft checks the script against the kernel and changes nothing.
      probe: () => script(`add table ${OURS}`, '-c'),
      trySet: (set) => script(trialScript(set), '-c'),
      limitations: () => (proxy === 'missing' ? [NO_PROXY] : []),
      findsProxy: async () => typeof proxy === 'string' && (await proxyOf()) !== undefined,
      read: (atMs) => read(nft, atMs),
      replace: async (sets, { packets, observed: { clients } }, atMs) => {
        const proxyOptions = await proxyOf();
        return script(tableScript(sets, { failsafe, packets, clients, proxyOptions }, atMs));
      },
      change: async (changes, atMs) => {
        const text = changeScript(changes, atMs);
        if (!bringsIn(changes)) return script(text);
        const shown = await nft(['-f', '-'], text, RULES);
        if (!shown.ok) return shown;
        const own = CUT_SHORT.test(shown.value)
          ? await read(nft, atMs)
          : understood(shown.value, 0);
        return own.ok ? ok(own.value?.structure ?? '') : own;
      },
      remember: (clients, atMs) => script(renewClients(clients, atMs).join('\n')),
      remove: () => script(removalScript),
    },
    now,
    exempt,
    firewall.memory,
  );
};

/** The error of nft for a missing table. A missing network namespace gives a different error. */
const ABSENT = /Error: (?:Could not process rule: )?No such file or directory/;

/** A listing that cannot be parsed is a fault like any other, because the brake must remove our table all the same. */
const understood = (text: string, atMs: number): Result<Listing, Fault> => {
  try {
    return ok(parseListing(text, atMs));
  } catch (fault) {
    const why =
      fault instanceof SyntaxError
        ? 'is not valid JSON'
        : 'has a form that the agent does not know';
    return err({ code: 'rejected', reason: `nft: its listing ${why}` });
  }
};

const read = async (nft: Program, atMs: number) => {
  const listed = await nft(['-j', '-n', 'list', 'table', ...OURS.split(' ')]);
  if (listed.ok) return understood(listed.value, atMs);
  return ABSENT.test(listed.error.text) ? ok(undefined) : listed;
};
