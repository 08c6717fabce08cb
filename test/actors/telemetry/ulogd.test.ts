/** Generated connections in the template of ulogd 2.0.8. The probes have the sizes that it exported for nmap, hping3 and curl. */
import { expect, test } from 'vitest';
import { reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';
import { detectedBy, type Passing, packetOfUlogd } from '#test/kit/traffic/exporting-router.ts';

const [CLIENT, SERVER] = ['203.0.113.66', '192.0.2.80'];

/** `packets` and `bytes` are those of both directions. */
const many = (count: number, packets: number, bytes: number, over: (k: number) => object) =>
  Array.from(
    { length: count },
    (_, k): Passing => ({
      ...{ at: 2 + (3 * k) / count, from: CLIENT, to: SERVER, ports: [20_000 + k, 443] },
      ...{ there: { packets, bytes }, ...over(k) },
    }),
  );

const accusedBy = async (traffic: readonly Passing[]): Promise<readonly string[]> => {
  const told = await detectedBy(traffic, 'summed');
  return [...new Set(told.map(({ payload }) => `${payload.type} ${payload.src_ip}`))];
};

test.each([84, 100])(
  'a scan is found whose probes have %i bytes with their resets',
  async (bytes) => {
    const scan = many(200, 2, bytes, (k) => ({ ports: [55_555, 1 + k] }));
    expect(await accusedBy(scan)).toEqual([`port_scan ${CLIENT}`]);
  },
);

test.each([
  ['are answered', 2, 84],
  ['are answered and then reset', 3, 124],
])('a flood is found whose SYNs %s', async (_, packets, bytes) => {
  const flood = many(1_500, packets, bytes, () => ({ tookMs: 10_000 }));
  expect(await accusedBy(flood)).toEqual([expect.stringMatching(/^d?dos/)]);
});

test('a balancer that resets its health checks is no scanner', async () => {
  const checks = many(200, 3, 172, (k) => ({ to: `192.0.2.${1 + k}` }));
  expect(await accusedBy(checks)).toEqual([]);
});

const saidOf = (connections: readonly Passing[]): readonly string[] => {
  const { read, said } = reader();
  read(packetOfUlogd(SECONDS + 5, 0, connections));
  return said;
};

test('the log names ulogd once with its settings, and asks for no flags, which it cannot export', () => {
  expect(saidOf(many(1_000, 20, 9_000, () => ({})))).toEqual([
    expect.stringMatching(/ulogd.*accept_src_filter/),
  ]);
});

test('the log says so where all records count no packets, as by default in Linux', () => {
  const empty = many(200, 0, 0, () => ({}));
  expect(saidOf(empty)).toEqual([expect.stringContaining('nf_conntrack_acct=1')]);
  expect(saidOf([...many(1, 2, 84, () => ({})), ...empty]).join()).not.toContain('acct');
});
