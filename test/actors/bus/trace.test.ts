import { afterEach, expect, test } from 'vitest';
import { actor, type TestSystem, testSystem, until } from '#test/kit/actors/system.ts';

let system: TestSystem;
afterEach(() => system.end());

const headerOf = (digit: string): string => `00-${digit.repeat(32)}-${digit.repeat(16)}-00`;

test('the trace of whoever publishes is a header of the record, and whoever reads it goes on in that trace', async () => {
  const headers = [headerOf('a'), headerOf('b')];
  system = await testSystem(
    [
      actor('bus', new URL('../../../actors/bus/actor.ts', import.meta.url)),
      actor('courier', new URL('./fixtures/courier.ts', import.meta.url), { config: { headers } }),
    ],
    { trace: { carried: true, ratio: 1 } },
  );
  const read = async (name: string): Promise<Record<string, string>> =>
    JSON.parse(await system.until(() => system.fact('courier', name)));
  for (const [header, digit] of [
    [headers[0]!, 'a'],
    [headers[1]!, 'b'],
  ] as const) {
    const { traceparent } = await read(header);
    expect(traceparent).toMatch(new RegExp(`^00-${digit.repeat(32)}-[0-9a-f]{16}-01$`));
    // The publish span is the parent of the read span. A step's span is recorded after its messages are sent, so the test polls.
    const { published, reading } = await until(async () => {
      const own = await system.inside.spansOf(digit.repeat(32));
      const published = own.find(({ kind }) => kind === 'publish');
      const reading = own.find(
        ({ actor: who, parent }) => who === 'courier' && parent === published?.span,
      );
      return published !== undefined && reading !== undefined && { published, reading };
    });
    expect(traceparent!.split('-')[2]).toBe(published.span);
    expect(reading).toMatchObject({ kind: 'fetched', cause: 'record' });
  }
  expect(await read('again')).toEqual({ traceparent: headers[0], other: 'x' });
});
