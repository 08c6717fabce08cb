/** On a hypervisor or a container host, frames between the ports of a bridge pass the firewall's forward hook. */
import { existsSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { fresh, give, link } from '#test/kit/machine/namespaces.ts';
import { bring, entryOf, KINDS } from './backends.ts';

const filtersBridges = existsSync('/proc/sys/net/bridge/bridge-nf-call-ip6tables');
const [ROUTER, GUEST, FAR] = ['fd77::1', 'fd77::2', 'fd77:9::9'];

for (const { name, has, needs, backend } of KINDS) {
  test.skipIf(!has || !filtersBridges)(
    `${name}: a blocked router still answers neighbour discovery across a bridge ${needs.replace(')', ' and br_netfilter)')}`,
    async () => {
      const [router, host, guest] = [fresh('r'), fresh('h'), fresh('g')];
      onTestFinished(() => {
        for (const one of [router, host, guest]) one.remove();
      });
      link(router, 'wire', host, 'uplink');
      link(guest, 'wire', host, 'tap');
      host.configure(
        'link add name br0 up type bridge mcast_snooping 0 nf_call_ip6tables 1',
        ...['uplink', 'tap'].map((port) => `link set ${port} master br0`),
      );
      give(router, 'wire', `${ROUTER}/64`);
      give(router, 'lo', `${FAR}/128`);
      give(guest, 'wire', `${GUEST}/64`);
      guest.configure(`route add default via ${ROUTER}`);
      await expect.poll(() => guest.pings(GUEST, FAR)).toBe(true);
      await bring(backend(host), entryOf({ target: { ips: [ROUTER] } }));
      for (const one of [router, guest]) one.configure('neigh flush dev wire');
      expect(guest.pings(GUEST, FAR)).toBe(true);
      expect(guest.pings(GUEST, ROUTER)).toBe(false);
    },
  );
}
