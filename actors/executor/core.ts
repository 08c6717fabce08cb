/**
 * The executor keeps forks of the state in memory and the chain in its store. Execution is pure and
 * takes one step. A commit is answered only after the store has written it to disk.
 */

import { hex } from '#proto/bytes.ts';
import type { Crypto } from '#proto/crypto.ts';
import { genesisChanges } from '#proto/genesis-state.ts';
import { changedPages } from '#proto/merkle-tree.ts';
import { unreachable } from '#proto/result.ts';
import { verifyDeterministic } from '#proto/wire/verification.ts';
import type { Core } from '#runtime/actor.ts';
import type { Chain, Commands } from './chain.ts';
import { commitBlock, stored } from './commit.ts';
import type { ExecutorConfig } from './config.ts';
import { buildOn, executeOn } from './forks.ts';
import { beginLedger, restoreLedger } from './ledger.ts';
import type { Fx, Question, Self } from './messages.ts';
import {
  answerContext,
  answerHead,
  answerPolicies,
  answerRead,
  readDone,
  readDue,
  readOrWait,
} from './reads.ts';
import { rulesOf } from './rules.ts';
import { answerState, convictionsRead, evidenceRead, undone, valueRead } from './state-reads.ts';
import { unreadable } from './unreadable.ts';
import { duesRead } from './upcoming.ts';

export type State = {
  readonly config: ExecutorConfig;
  readonly crypto: Crypto;
  /** undefined until the store has been read. */
  chain: Chain | undefined;
  /** Requests that arrived before the store was read, in order. */
  readonly early: Question[];
};

/** Callers send only a few requests before their first answer. Requests beyond this limit are dropped and time out. */
const EARLY_MAX = 1024;

const load = (state: State, message: Extract<Self, { kind: 'loaded' }>, fx: Fx): void => {
  const { genesis } = message;
  const rules = rulesOf(genesis, state.crypto);
  const { horizonBlocks } = state.config;
  let ledger: Chain['ledger'];
  if (message.stored === null) {
    const changes = genesisChanges(genesis, state.crypto);
    ledger = beginLedger(rules, horizonBlocks, genesis, changes);
    const { header, tree } = ledger.head;
    fx.io('begin', { header, changes, pages: changedPages(null, tree) });
  } else {
    const restored = restoreLedger(rules, horizonBlocks, message.stored);
    if (!restored.ok) {
      fx.log('error', 'the chain store is damaged', { reason: restored.error });
      return fx.stop('halt', restored.error);
    }
    ledger = restored.value;
  }
  const { head } = ledger;
  state.chain = {
    config: state.config,
    ledger,
    executed: new Map([[head.hash, head]]),
    verified: new Set(),
    storing: undefined,
    commits: [],
    reads: new Map(),
    nextRead: 1,
    damaged: 0,
    damagedKey: '',
    hasBadPage: false,
    older: [],
    early: [],
  };
  fx.gauge('height', head.header.height);
  fx.signal({ kind: 'fact', name: 'state_root', value: head.header.stateRoot });
};

const question = (chain: Chain, message: Question, fx: Fx): void => {
  switch (message.kind) {
    case 'head':
      return answerHead(chain, message, fx);
    case 'build':
      return buildOn(chain, message, fx);
    case 'execute':
      return executeOn(chain, message, fx);
    case 'commit':
      return commitBlock(chain, message, fx);
    case 'read':
      return answerRead(chain, message, fx);
    case 'headers':
      return fx.io('headers', message);
    case 'convictions':
      return fx.io('convictions', message);
    case 'evidence':
      return fx.io('evidence', message);
    case 'state':
      return answerState(chain, message, fx);
    case 'policies':
      return answerPolicies(chain, message, fx);
    case 'known':
      return fx.io('known', message);
    case 'context':
      return answerContext(chain, message, fx);
    case 'verified':
      return remember(chain, message.ids);
    default:
      return unreachable(message);
  }
};

/** Caches verified transaction ids. The oldest is evicted first, because the ones still needed were verified recently. */
const remember = ({ verified, config }: Chain, ids: readonly Uint8Array[]): void => {
  for (const id of ids) {
    verified.add(hex(id));
    if (verified.size <= config.verifiedMax) continue;
    const [oldest] = verified;
    if (oldest !== undefined) verified.delete(oldest);
  }
};

export const executorCore = (crypto: Crypto): Core<ExecutorConfig, State, Self, Commands> => ({
  constants: { verify: verifyDeterministic },
  init: (config) => ({ config, crypto, chain: undefined, early: [] }),
  start: (_state, fx) => fx.io('load', {}),
  step(state, message, fx) {
    const { chain } = state;
    switch (message.kind) {
      case 'loaded':
        load(state, message, fx);
        if (state.chain === undefined) return;
        for (const one of state.early.splice(0)) question(state.chain, one, fx);
        return;
      case 'appended':
      case 'readDone':
      case 'readDue':
      case 'readAgain':
      case 'headersRead':
      case 'convictionsRead':
      case 'evidenceRead':
      case 'valueRead':
      case 'undone':
      case 'dues':
      case 'knownRead':
      case 'unreadable':
        if (chain !== undefined) fromStore(chain, message, fx);
        return;
      default:
        if (chain !== undefined) return question(chain, message, fx);
        if (state.early.length < EARLY_MAX) state.early.push(message);
        return;
    }
  },
});

/** Handles the results of store commands and timers. */
const fromStore = (
  chain: Chain,
  message: Exclude<Self, Question | { kind: 'loaded' }>,
  fx: Fx,
): void => {
  switch (message.kind) {
    case 'appended':
      return stored(chain, message.height, fx);
    case 'readDone':
      return readDone(chain, message, fx);
    case 'readDue':
      return readDue(chain, message.id, fx);
    case 'readAgain':
      return readOrWait(chain, message.job, fx);
    case 'headersRead':
      return fx.reply(message.replyTo, { headers: message.headers });
    case 'convictionsRead':
      return convictionsRead(chain, message, fx);
    case 'evidenceRead':
      return evidenceRead(chain, message, fx);
    case 'valueRead':
      return valueRead(chain, message, fx);
    case 'undone':
      return undone(chain, message, fx);
    case 'dues':
      for (const one of duesRead(chain, message)) question(chain, one, fx);
      return;
    case 'knownRead':
      return fx.reply(message.replyTo, { known: [...message.known] });
    case 'unreadable':
      return unreadable(chain, message.query, fx);
    default:
      return unreachable(message);
  }
};
