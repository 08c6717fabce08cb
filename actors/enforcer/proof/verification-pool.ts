/** Verifies a batch of policy updates on the thread pool, or on this thread if the pool fails. */
import type { IoPort } from '#runtime/actor.ts';
import type { Verifications } from '../state.ts';
import { sharedBlocks } from './shared-blocks.ts';
import verificationTask, {
  parseVerifications,
  type VerificationTask,
} from './verification-task.ts';

const VERIFICATION_TASK = new URL('./verification-task.ts', import.meta.url);
/** One block for each batch that can be fetched but not yet judged. */
const BLOCKS_MAX = 2;

type Port = Pick<IoPort<never>, 'node' | 'pool' | 'log' | 'emit'>;

/** Returns a function that gives one result for each record, in order. */
export const verificationPool = (
  port: Port,
  blocks = sharedBlocks(BLOCKS_MAX),
): ((records: Uint8Array) => Promise<Verifications>) => {
  const { genesis } = port.node;
  return async (records) => {
    const lent = blocks.lend(records);
    try {
      const task: VerificationTask = { genesis, records: lent.bytes };
      const text = await port.pool<string>(VERIFICATION_TASK, 'default', task);
      lent.giveBack();
      return parseVerifications(text);
    } catch (cause) {
      // The block is not returned, because a slow pool thread may still read it.
      port.log('warn', 'the thread pool has failed, so signatures are verified on this thread', {
        cause,
      });
      port.emit('pool_failures', 1);
      return parseVerifications(verificationTask({ genesis, records }));
    }
  };
};
