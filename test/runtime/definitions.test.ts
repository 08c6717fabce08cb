/** Node runs TypeScript without checking it, so the start names what is wrong with an actor's definition. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from './driver.ts';
import { illDefined, type Mistake } from './fixtures/ill-defined.ts';

const folder = temporaryFolder('definitions-');
const seen: RuntimeEvent[] = [];
let system: System;

const lineOf = (name: Mistake) => ({ name, module: `${fixture('ill-defined').href}?${name}` });
const start = (name: Mistake) => system.start(illDefined, { ...lineOf(name), thread: 'none' });

beforeAll(async () => {
  const options = { dataDir: folder.path, spares: 0, children: [lineOf('none')] };
  system = await startSystem(options, (event) => void seen.push(event));
});
afterAll(async () => {
  await system.stop();
  folder.remove();
});

test.each<[Mistake, string]>([
  ['no-self', 'in defineActor, `self` must be the result of `address(name, messages)`'],
  ['no-messages', 'in defineActor, `self` must be'],
  ['no-init', 'in defineActor, `core` must be an object with a function `init`'],
  ['no-sends', 'in defineActor, `sends` must be an array of addresses, or `[]`'],
  ['one-address', 'in defineActor, `sends` must be an array'],
  ['circular', 'in defineActor, `sends[1]` is not an address. If two modules import each other'],
  ['sends-name', 'in defineActor, `sends[0]` is not an address. Use what `address`'],
  ['sends-ill', 'go of other is no object of fields'],
  ['bare-config', 'in defineActor, `config` must be a schema'],
  ['bare-io', 'in defineActor, `io` must be a function'],
  ['one-offer', 'in defineActor, `offers` must be an array'],
  ['constructor', 'more.name of ill is no field, so its value never arrives. It is a function'],
  ['uncalled', 'more.hash of ill is no field'],
  ['unimported', 'more.name of ill is no field, so its value never arrives. It is undefined'],
  ['no-answer', 'more.answer of ill is no object of fields'],
  ['no-address', 'more.peer of ill has `addressOf` without an address'],
])('a start names the actor and the mistake: %s', async (name, text) => {
  const started = await start(name);
  expect(started.ok || started.reason).toContain(`${name}: ${text}`);
});

test.each([false, true])('so does the start of a system; with a code cache: %s', async (caches) => {
  const children = [{ name: 'shop', children: [lineOf('no-sends')] }];
  const cache = caches && { codeCache: `${folder.path}/code` };
  await expect(
    startSystem({ dataDir: folder.path, spares: 0, children, ...cache }),
  ).rejects.toThrow('shop.no-sends: in defineActor, `sends` must be an array');
});

test.each<[Mistake, RegExp[]]>([
  [
    'lost-fields',
    [
      /^more\.schema of ill is no field, so its value never arrives\. It is a schema/,
      /^more\.word of ill .* a text: use a field such as `str`/,
      /^more\.array of ill .* write `list\(field\)`/,
      /^more\.object of ill .* write `struct/,
      /^more\.deep of ill has a part that is no field, so sending it throws/,
      /^more\.hash of ill has `bytes` without a size/,
      /^more\.colour of ill .* write `oneOf\(\.\.\.words\)`/,
    ],
  ],
  ['bare-answer', [/^more\.answer of ill is no object of fields/]],
  ['bare-field', [/^more of ill is no object of fields/]],
  ['misplaced', [/^drain of ill is never called: move it into `core`/]],
  ['odd-names', []],
])(
  'an actor whose other messages work starts, with a warning for each: %s',
  async (name, texts) => {
    const started = await start(name);
    if (!started.ok) throw new Error(started.reason);
    const answer = await system.ask(started.value, { kind: 'echo', text: 'hi' }, PATIENCE_MS);
    expect(answer).toEqual({ ok: true, value: { text: 'hi' } });
    const logged = () =>
      seen.flatMap((one) => (one.kind === 'log' && one.path === name ? one.text : []));
    await until(() => logged().includes('echoed'));
    const warned = logged().slice(0, -1);
    expect(warned).toEqual(texts.map((text) => expect.stringMatching(text)));
  },
);

test('a null config is no setting', async () => {
  const line = { ...lineOf('none'), name: 'nulled', thread: 'none', config: null };
  expect((await system.start(illDefined, line)).ok).toBe(true);
});

test.each([
  [
    'ill',
    { ...lineOf('none'), name: 'a', thread: 'none' },
    'the first argument of start is not an address',
  ],
  [illDefined, { ...lineOf('none'), name: 'b', under: illDefined }, '`under` must be the path'],
  [illDefined, { module: lineOf('none').module }, /^child: .*at name/s],
  [illDefined, { name: 'c', children: [false] }, 'c.children[0]: expected an actor or a group'],
])('a start names its wrong argument: %#', async (of, line, text) => {
  const started = await system.start(of as never, line as never);
  expect(started.ok || started.reason).toMatch(text);
});

test('a message without a known kind is told the kinds', async () => {
  await expect(system.tell(illDefined, { type: 'echo' } as never)).rejects.toThrow(
    'no message undefined of this actor, whose kinds are echo',
  );
});
