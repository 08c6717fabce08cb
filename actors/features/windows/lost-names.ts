/**
 * A DNS flood uses random names, so that no cache has them. Legitimate clients repeat the same nonexistent names: a Kubernetes pod
 * tries three search domains before the right one.
 */
import { PACKET, QUESTION } from '#proto/flow-batch.ts';
import { acquaint, areAcquainted } from './acquaintances.ts';
import { pair } from './sketch.ts';
import type { Windows } from './windows.ts';

const NO_SUCH_NAME = QUESTION.answer | QUESTION.noSuchName;

/** Whether packet `row` is its sender's first NXDOMAIN response for this name within an hour. */
export const isNewlyLost = (
  { lostNames, segment }: Windows,
  view: DataView,
  row: number,
): boolean => {
  const { get } = PACKET;
  if ((get.question(view, row) & NO_SUCH_NAME) !== NO_SUCH_NAME) return false;
  const { sourceHash, nameHash, second } = segment;
  const name = pair(pair(get.domainHead(view, row), get.domainTail(view, row)), nameHash);
  if (areAcquainted(lostNames, sourceHash, name, second)) return false;
  acquaint(lostNames, sourceHash, name, second);
  return true;
};
