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

export const deed = (action: string): string | undefined => DEEDS[action];
