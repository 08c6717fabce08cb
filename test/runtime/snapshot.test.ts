import { expect, test } from 'vitest';
import { brakesOf } from '#runtime/metrics/snapshot.ts';
import { actorNode, sampleSnapshot } from '#test/kit/actors/snapshots.ts';

test('an agent that enforces does not hide the brake of another one in its group', () => {
  const children = [
    actorNode('agents.inner', { facts: { brake: 'pulled' } }),
    actorNode('agents.outer', { facts: { brake: '' } }),
    actorNode('edge.enforcer', { facts: { brake: 'pulled' } }),
  ];
  const tree = { ...sampleSnapshot().tree, children };
  expect(brakesOf(tree)).toEqual({ 'agents.inner': 'pulled', edge: 'pulled' });
});
