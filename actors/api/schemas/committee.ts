/** Validators and their consensus status. */
import { z } from 'zod';
import { count, hash, height, timeMs } from './values.ts';

export const validator = z
  .strictObject({
    id: z.string(),
    name: z.string(),
    publicKey: hash,
    weight: count,
    reputation: z.number(),
    proposed: count.describe('How many blocks of the chain it proposed'),
    committed: count.describe('How many of those blocks have a successor in the chain'),
    active: z.boolean().describe('Whether its vote counts'),
    leader: z.boolean().describe('Whether it leads the current view of the queried validator'),
    connected: z.boolean().describe('Whether it is connected to the queried validator'),
  })
  .meta({ id: 'Validator' });

export const validatorList = z
  .strictObject({
    height: height.describe('The block height at which these figures were read'),
    view: count,
    validators: z.array(validator),
  })
  .meta({ id: 'ValidatorList' });

const replica = z
  .strictObject({
    name: z.string(),
    height,
    view: count,
    highQcView: count,
    viewChanges: count,
    peers: count,
    halted: z.boolean(),
    genesis: z
      .string()
      .describe(
        'agreed, or the progress of the genesis ceremony; also names refused validators, with the reason',
      ),
    standing: z
      .string()
      .describe('member, newcomer or observer; the last two sign nothing, and the reason follows'),
  })
  .meta({ id: 'Replica' });

export const consensus = z
  .strictObject({
    height,
    view: count,
    leader: z.string(),
    committee: z.array(
      z.strictObject({
        id: z.string(),
        name: z.string(),
        weight: count,
        leader: z.boolean(),
        connected: z.boolean(),
      }),
    ),
    totalWeight: count,
    quorumWeight: count,
    replicas: z.array(replica).describe('The validators of this node that responded'),
    silent: z.array(z.string()).describe('The validators of this node that did not respond'),
    misbehaviour: z
      .array(
        z
          .strictObject({
            id: z.string().describe('The id of the validator'),
            name: z.string(),
            deed: z
              .enum(['double-vote', 'double-proposal', 'amnesia'])
              .describe(
                'It signed two votes or two proposals in one view, or a timeout that contradicts its earlier vote',
              ),
            view: count.describe('The view in which it misbehaved'),
            height: height.describe('The height of the block with the evidence'),
            committedMs: timeMs,
          })
          .meta({ id: 'Misbehaviour' }),
      )
      .nullable()
      .optional()
      .describe(
        'The latest 100 proven cases of validator misbehaviour, newest first; null if the chain cannot be read; absent when this object is part of another response',
      ),
  })
  .meta({ id: 'Consensus' });
