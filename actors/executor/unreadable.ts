/** Answers a question whose read has met a bad page of the file. A restart would not mend the page, and the next reader would cause another. */
import { utf8 } from '#proto/bytes.ts';
import { unreachable } from '#proto/result.ts';
import { evidenceKey } from '#proto/state.ts';
import type { Chain } from './chain.ts';
import type { Fx, Query } from './messages.ts';
import { answerDamaged, undone } from './state-reads.ts';

export const unreadable = (chain: Chain, query: Query, fx: Fx): void => {
  if (!chain.hasBadPage) {
    chain.hasBadPage = true;
    const text = 'a page of the stored chain is damaged, and what it holds is not served';
    fx.log('error', text, { read: query.kind });
    fx.signal({ kind: 'fact', name: 'damaged_page', value: query.kind });
  }
  switch (query.kind) {
    case 'headers':
      // The replica then sends nothing, and its peer asks another validator.
      return fx.reply(query.replyTo, { headers: [] });
    case 'convictions':
    case 'evidence':
      return fx.reply(query.replyTo, { json: utf8('[]'), damaged: evidenceKey('') });
    case 'known':
      // Without an answer, ingest would admit nothing any more. This one only lets a repeat into the mempool.
      return fx.reply(query.replyTo, { known: query.ids.map(() => false) });
    case 'value':
      return answerDamaged(query.job, fx);
    case 'undo':
      // The older versions are out of reach, as if they were outside the horizon.
      return undone(chain, { kind: 'undone', height: query.from, changes: [] }, fx);
    default:
      return unreachable(query);
  }
};
