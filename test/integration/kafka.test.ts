/**
 * Tests against one real broker: the bus driver, broker faults and changes, the commands that use the broker, and
 * durable mailboxes.
 */
import { expect, test } from 'vitest';
import { newClusterId } from '#test/kit/kafka/process.ts';

await import('./kafka/driver.ts');
await import('./kafka/commands.ts');
await import('./kafka/outages.ts');
await import('./kafka/changes.ts');
await import('./kafka/mailbox.ts');
await import('./kafka/mailbox-topics.ts');

test('the id of a fresh cluster never looks like an option of the tools that take it', () => {
  expect(newClusterId(Buffer.alloc(16, 0xf8))).toMatch(/^APj4/);
  expect(newClusterId(Buffer.alloc(16, 1))).toMatch(/^AQEB/);
});
