/** Over the months a router is restarted and configured anew, while its address and port stay the same. */
import { expect, test } from 'vitest';
import {
  data,
  type Field,
  options9,
  optionsIpfix,
  packet5,
  packet9,
  packetIpfix,
  set,
  template,
} from '#test/kit/traffic/exporter-packets.ts';
import { reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';

/** Addresses, packets, bytes, protocol, and the uptimes of the first and the last packet. */
const FIELDS: readonly Field[] = [8, 12, 2, 1, 4, 22, 21].map((id) => [id, id === 4 ? 1 : 4]);
const TEMPLATE = set(2, template(256, FIELDS));
const FLOW = data(256, FIELDS, ['198.18.1.12', '10.5.12.254', 12, 3_000, 17, 90_000, 95_000]);

/** An options record with its template. */
const option = (scope: number, field: Field, values: readonly number[]): readonly Uint8Array[] => [
  optionsIpfix(300, [[scope, 4]], [field]),
  data(300, [[scope, 4], field], values),
];
const sampler = (id: number, rate: number) => option(302, [34, 4], [id, rate]);

const router = () => {
  const { read, ...told } = reader();
  const send = (second: number, sequence: number, ...sets: readonly Uint8Array[]): void => {
    const seconds = SECONDS + second;
    read(packetIpfix({ seconds, sequence }, ...sets), undefined, seconds);
  };
  return { ...told, send, rates: () => told.flows.map(({ sampling }) => sampling) };
};

test('records that name no sampler get the rate of the one that has replaced the only one', () => {
  const { send, rates } = router();
  send(0, 0, TEMPLATE, ...sampler(1, 100), FLOW);
  send(60, 2, ...sampler(2, 500), FLOW);
  send(120, 4, ...sampler(2, 500), FLOW);
  send(180, 6, ...sampler(1, 100), ...sampler(2, 500), FLOW);
  expect(rates()).toEqual([100, 500, 500, 1]);
});

test.each([0, 30])(
  'of two samplers that are announced %i s apart, none is the only one',
  (apartS) => {
    const { send, rates } = router();
    send(0, 0, TEMPLATE, ...sampler(1, 100));
    send(apartS, 1, ...sampler(2, 500));
    send(60, 2, ...sampler(1, 100), FLOW);
    send(60 + apartS, 4, ...sampler(2, 500), FLOW);
    expect(rates()).toEqual([1, 1]);
  },
);

test.each([900, 3e9])(
  'IPFIX that restarts after %i records without sampling is no longer sampled',
  (sequence) => {
    const { send, rates, said } = router();
    send(0, sequence, TEMPLATE, ...sampler(1, 100), FLOW);
    send(120, 0, TEMPLATE, FLOW);
    expect([rates(), said.at(-1)]).toEqual([[100, 1], 'an exporter started anew']);
  },
);

test('the flows of IPFIX that has restarted are not dated by its former boot time', () => {
  const { send, flows } = router();
  send(0, 900, TEMPLATE, ...option(149, [160, 8], [0, (SECONDS - 86_400) * 1e3]));
  send(120, 0, TEMPLATE, FLOW);
  expect(flows).toMatchObject([{ lastUs: (SECONDS + 120) * 1e6, isTimeUnknown: true }]);
});

test.each([
  ['are reset without a pause', 900_000, 1, [TEMPLATE, FLOW]],
  ['are reset without new templates', 900_000, 120, [FLOW]],
  ['wrap around', 2 ** 32 - 2, 120, [TEMPLATE, FLOW]],
])('IPFIX whose sequence numbers %s keeps its sampling rate', (_, sequence, second, sets) => {
  const { send, rates } = router();
  send(0, sequence, TEMPLATE, ...sampler(1, 100), FLOW);
  send(second, 0, ...sets);
  expect(rates()).toEqual([100, 100]);
});

test('a clock that goes wrong again is named again', () => {
  const { read, said } = reader();
  for (const [day, offS] of [600, 600, 0, 3_600, 3_600].entries()) {
    const seconds = SECONDS + day * 86_400;
    read(packetIpfix({ seconds: seconds + offS }), undefined, seconds);
  }
  expect(said).toEqual([600, 3_600].map((s) => `the clock of an exporter is off by ${s} s`));
});

test('sampling is named again when its rate changes, or when it returns', () => {
  const { read, said } = reader();
  const ends = { from: '198.18.1.12', to: '10.5.12.254', ports: [50_001, 443] } as const;
  const flow = { ...ends, packets: 1, bytes: 60 };
  for (const [sequence, rate] of [100, 100, 100, 500, 0, 0, 500, 500].entries()) {
    const head = { seconds: SECONDS + 2_400 * sequence, uptimeMs: 2_400_000 * sequence, sequence };
    read(
      packet5(head, [{ ...flow, uptimes: [head.uptimeMs, head.uptimeMs] }], rate),
      undefined,
      head.seconds,
    );
  }
  expect(said.map((text) => /\d+/.exec(text)?.[0])).toEqual(['100', '500', '500']);
});

test.each([
  ['drifts', 3_600, 3_601],
  ['stands still', 60, 0],
])('a wrong clock that %s is named once', (_, stepS, ownStepS) => {
  const { read, said } = reader();
  for (let k = 0; k < 48; k += 1) {
    read(packetIpfix({ seconds: SECONDS - 600 + k * ownStepS }), undefined, SECONDS + k * stepS);
  }
  expect(said).toEqual(['the clock of an exporter is off by -600 s']);
});

test('a rate that differs from flow to flow is not named for each', () => {
  const { send, said } = router();
  for (let k = 0; k < 300; k += 1) send(0, 2 * k, TEMPLATE, ...sampler(1, 900 + (k % 100)), FLOW);
  expect(said).toHaveLength(1);
});

const ROUTED: readonly Field[] = [...FIELDS, [10, 4], [14, 4]];
const routed = (from: number, to: number): Uint8Array =>
  data(257, ROUTED, ['198.18.1.12', '10.5.12.254', 12, 3_000, 17, 90_000, 95_000, from, to]);
const RATES = [1_000, 100, 1, 1];

test('a flow gets the higher rate of its two interfaces, until the router restarts', () => {
  const { send, rates } = router();
  const templates = [TEMPLATE, set(2, template(257, ROUTED))];
  send(0, 900, ...templates, ...RATES.flatMap((rate, k) => option(10, [34, 4], [k + 1, rate])));
  send(1, 904, routed(2, 3), routed(3, 2), routed(3, 4), routed(3, 0), routed(8, 9), FLOW);
  send(120, 0, ...templates, routed(2, 3));
  expect(rates()).toEqual([100, 100, 1, 1, 1_000, 1_000, 1]);
});

test('the sampling of one interface does not turn the complete flows of others into samples', () => {
  const { send, rates } = router();
  const options = RATES.flatMap((rate, k) => option(10, [34, 4], [k + 1, rate]));
  send(0, 0, set(2, template(257, ROUTED)), ...options, routed(3, 9));
  send(1, 5, ...option(149, [34, 4], [1, 1]), routed(8, 9), routed(1, 9));
  send(2, 8, ...option(149, [34, 4], [1, 50]), routed(9, 3), routed(3, 0));
  expect(rates()).toEqual([1, 1, 1_000, 50, 1]);
});

test('NetFlow v9 announces the rate of an interface by its scope', () => {
  const { read, flows } = reader();
  const scope: Field = [2, 4];
  const options = RATES.map((rate, k) => data(300, [scope, [34, 4]], [k + 1, rate]));
  const templates = [set(0, template(257, ROUTED)), options9(300, [scope], [[34, 4]])];
  const head = { seconds: SECONDS, uptimeMs: 100_000 };
  read(packet9(head, ...templates, ...options, routed(2, 3), routed(3, 4)));
  expect(flows.map(({ sampling }) => sampling)).toEqual([100, 1]);
});
