/** What an entry of the audit log is about, in plain words. What is not here is shown as the log names it. */
import { lookupTable } from '#proto/lookup-table.ts';

const DEEDS = lookupTable<string>({
  'POST /policies/:id/remove': 'Take a policy back',
  'POST /policies/:id/extend': 'Extend a policy',
  'POST /policies/:id/approve': 'Approve a policy',
  'POST /orders/block': 'Block addresses',
  'POST /orders/allow': 'Let addresses through',
  'POST /anomalies/:id/judge/:word': 'Say whether an incident was right',
  'PUT /control/kill-switch': 'Pull the brake',
  'DELETE /control/kill-switch': 'Release the brake',
  'POST /runtime/actors/:path/suspend': 'Suspend an actor',
  'POST /runtime/actors/:path/resume': 'Resume an actor',
  'POST /runtime/actors/:path/restart': 'Restart an actor',
  'PUT /runtime/recording': 'Record messages',
  'POST /login': 'Log in',
  'GET /login/oidc/callback': 'Log in',
  'POST /logout': 'Log out',
  'audit.open': 'Begin to write this log',
  'audit.close': 'Stop writing this log',
  'trace --record': 'Record messages',
  'decisions add': 'Block addresses',
  'decisions allow': 'Let addresses through',
  'decisions delete': 'Take a policy back',
  'decisions approve': 'Approve a policy',
  panic: 'Pull the brake',
  judge: 'Say whether an incident was right',
  'detection accept': 'Accept a change of a threshold',
  'detection revert': 'Undo a change of a threshold',
  'dlq replay': 'Send refused messages again',
  'rebuild-sql': 'Rebuild the SQL database',
  'users add': 'Add a user',
  'users remove': 'Remove a user',
  'users password': 'Change a password',
  'tokens add': 'Make a token',
  'tokens revoke': 'Revoke a token',
  suspend: 'Suspend an actor',
  resume: 'Resume an actor',
  restart: 'Restart an actor',
  kill: 'End an actor',
});

/** These options make a command do something else than its name says. The log has them in the entry's target. */
const TURNED = lookupTable<{ readonly option: string; readonly words: string }>({
  panic: { option: '--end', words: 'Release the brake' },
  'decisions add': { option: '--observe', words: 'Observe addresses' },
});

export const deed = (action: string, target: string): string | undefined => {
  const turned = TURNED[action];
  const isTurned = turned !== undefined && target.split(' ').includes(turned.option);
  return isTurned ? turned.words : DEEDS[action];
};
