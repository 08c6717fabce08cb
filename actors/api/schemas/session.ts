/** The caller's identity and session. */
import { z } from 'zod';
import { ROLES } from '../accounts/identity.ts';
import { timeMs } from './values.ts';

export const session = z
  .strictObject({
    name: z.string().nullable().describe("The caller's name, or null if the caller is unknown"),
    role: z.enum(ROLES).nullable(),
    by: z
      .enum(['loopback', 'operator-token', 'password', 'token', 'oidc', 'certificate'])
      .nullable()
      .describe('How the caller was authenticated'),
    untilMs: timeMs.nullable().describe('When the session expires; null if it does not'),
    logins: z
      .array(z.enum(['operator-token', 'password', 'oidc']))
      .describe('The available login methods'),
  })
  .meta({ id: 'Session' });

export const redirection = z.string().describe('An empty body; the browser is redirected');
