/** Mocks name resolution, so that tests of IPv4 and IPv6 do not depend on this machine's /etc/hosts. */
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { onTestFinished, vi } from 'vitest';

export const hasIpv6 = networkInterfaces().lo?.some(({ address }) => address === '::1') === true;

type Found = (fault: null, address: string | LookupAddress[], family?: number) => void;

/** Until the test ends, every name has these addresses, in this order. */
export const resolveNamesTo = (...addresses: readonly string[]): void => {
  const allOf = (host: string): LookupAddress[] =>
    (isIP(host) > 0 ? [host] : addresses).map((address) => ({ address, family: isIP(address) }));
  const promised = async (host: string, options?: LookupOptions) =>
    options?.all === true ? allOf(host) : allOf(host)[0];
  const called = (host: string, options: LookupOptions, found: Found): void => {
    const [first] = allOf(host);
    if (options.all === true) process.nextTick(found, null, allOf(host));
    else process.nextTick(found, null, first!.address, first!.family);
  };
  const spies = [
    vi.spyOn(dns.promises, 'lookup').mockImplementation(promised as never),
    vi.spyOn(dns, 'lookup').mockImplementation(called as never),
  ];
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
};
