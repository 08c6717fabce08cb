/** Messages as JSON, signed as Standard Webhooks are, so that receivers find a library that checks them. */
import { createHmac } from 'node:crypto';
import type { WebhookSettings } from '../config.ts';
import type { Notice } from '../notice.ts';
import { failure, type Send, type Sender, secretIn } from './channel.ts';
import { post } from './http.ts';

const MS_PER_S = 1000;
const ENCODED = 'whsec_';

/** A secret is any text, or `whsec_` followed by base64. */
const keyOf = (secret: string): Buffer =>
  secret.startsWith(ENCODED)
    ? Buffer.from(secret.slice(ENCODED.length), 'base64')
    : Buffer.from(secret);

const signatureOf = (secret: string, id: string, timestampS: number, body: string): string => {
  const mac = createHmac('sha256', keyOf(secret)).update(`${id}.${timestampS}.${body}`);
  return `v1,${mac.digest('base64')}`;
};

const bodyOf = ({ id, atMs, facts, ...notice }: Notice, node: string): string =>
  JSON.stringify({ id, at: new Date(atMs).toISOString(), node, ...notice, facts });

export const webhook =
  ({ url, secretFile, timeoutMs }: WebhookSettings, { node, now }: Sender): Send =>
  async (notice, signal) => {
    let secret: string;
    try {
      secret = secretIn('secretFile', secretFile);
    } catch (fault) {
      return failure(fault, timeoutMs);
    }
    const body = bodyOf(notice, node);
    const timestampS = Math.floor(now() / MS_PER_S);
    const headers = {
      'webhook-id': notice.id,
      'webhook-timestamp': String(timestampS),
      'webhook-signature': signatureOf(secret, notice.id, timestampS, body),
    };
    return post({ url, headers, body, timeoutMs, signal });
  };
