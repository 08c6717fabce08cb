import { expect, test } from 'vitest';
import { launch, NODE } from '#test/kit/node/processes.ts';

test.runIf(process.geteuid?.() === 0)(
  'a user without an entry in passwd, as in a container, is named by the user id (needs root)',
  async () => {
    const module = new URL('../../../runtime/control/operator-name.ts', import.meta.url).href;
    const source = `const { operatorName } = await import(${JSON.stringify(module)});
      process.seteuid(1_234_567);
      console.log(operatorName());`;
    const { stdout } = await launch(NODE, ['--input-type=module', '-e', source], { env: {} }).done;
    expect(stdout).toBe('uid 1234567\n');
  },
);
