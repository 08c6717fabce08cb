/** What the backend for kernel sets needs from one kind of firewall, nftables or iptables. */
import type { Cidr } from '#proto/ip.ts';
import type { Result } from '#proto/result.ts';
import type { FailsafePorts } from '../guardrails/failsafe-ports.ts';
import type { Backend, BackendName, Fault, Inspection } from './backend.ts';
import type { FirewallRule } from './firewall-rules.ts';
import type { ClientMemory, Observed } from './policy-effects.ts';
import type { Trials } from './refused-sets.ts';
import type { Contents, Element, Layout, SetChange } from './set-elements.ts';
import type { Tracking } from './tracking-gaps.ts';

export type FirewallOptions = {
  readonly failsafe: readonly FailsafePorts[];
  /** Networks that bypass the rate limits on other addresses for as long as our rules are installed. */
  readonly exempt?: readonly Cidr[];
  readonly memory?: ClientMemory;
  /** Name of the network namespace whose firewall is changed; '' for the one of this process. */
  readonly netns: string;
  readonly timeoutMs: number;
  /** Unix milliseconds. */
  readonly now: () => number;
};

/** Our rules and sets as read from the kernel. */
export type Listing = {
  readonly sets: ReadonlyMap<string, Contents>;
  readonly observed: Observed;
  readonly packets: Inspection['packets'];
  readonly tracking?: Tracking;
  /** Everything except elements and counters. Two listings with the same text enforce the same. */
  readonly structure: string;
  /** Foreign rules precede ours, and may accept packets that ours would drop. */
  readonly isOvertaken?: boolean;
};

export type Outcome = Promise<Result<void, Fault>>;

/** One kind of firewall. A driver never changes rules and sets of others. */
export type Driver = Trials & {
  readonly name: BackendName;
  readonly layout: Layout;
  /** Says why the firewall cannot enforce these rules; undefined when it can. */
  readonly refuses: (rules: readonly FirewallRule[]) => string | undefined;
  readonly limitations: Backend['limitations'];
  /** Repeats a failed probe of the SYN proxy. Returns true if it succeeds now, in which case the rules still lack the proxy. */
  readonly findsProxy: () => Promise<boolean>;
  /** Returns undefined when the kernel holds nothing of ours. */
  readonly read: (atMs: number) => Promise<Result<Listing | undefined, Fault>>;
  /**
   * Writes all rules and sets anew. `before` is what the kernel held until then: counters go on from there, and known
   * clients stay known.
   */
  readonly replace: (
    sets: readonly SetChange[],
    before: Pick<Listing, 'packets' | 'observed'>,
    atMs: number,
  ) => Outcome;
  /**
   * Changes the elements of existing sets; a failure may leave some changed. If elements were added, it returns the structure that the kernel
   * shows afterwards, which is cheap to read however many elements there are.
   */
  readonly change: (
    changes: readonly SetChange[],
    atMs: number,
  ) => Promise<Result<string | undefined, Fault>>;
  /** Adds addresses to the clients that limits let through, or renews them. */
  readonly remember: (clients: readonly Element[], atMs: number) => Outcome;
  readonly remove: () => Outcome;
};

export const bringsIn = (changes: readonly SetChange[]): boolean =>
  changes.some((one) => one.fresh.length > 0);
