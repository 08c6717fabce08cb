/** The baseline of bench/enforce*.ts: adds firewall rules by starting one process per rule. */
import { execFileSync } from 'node:child_process';

const RULES = 100;

const inside = (netns: string, words: readonly string[]): void => {
  execFileSync('ip', ['netns', 'exec', netns, ...words], { stdio: 'pipe' });
};

/** The commands of a shell, in which `$k` is the number of the rule. */
const WAYS: readonly (readonly [name: string, command: string])[] = [
  ['nft', 'nft add rule inet one input ip saddr 10.0.0.$k drop'],
  ['iptables', 'iptables -A INPUT -s 10.0.0.$k -j DROP'],
];

/** Returns rules per second for each program. The rules are left behind, so `netns` must be a throwaway namespace. */
export const oneByOne = (netns: string): readonly (readonly [name: string, rate: number])[] => {
  const chain = 'add chain inet one input { type filter hook input priority 0; }';
  inside(netns, ['nft', `add table inet one; ${chain}`]);
  return WAYS.map(([name, command]) => {
    const beganMs = performance.now();
    // One shell starts them all. Forking this large process and entering the namespace would take longer than the rule itself.
    inside(netns, ['sh', '-ec', `for k in $(seq ${RULES}); do ${command}; done`]);
    return [name, (RULES / (performance.now() - beganMs)) * 1000] as const;
  });
};
