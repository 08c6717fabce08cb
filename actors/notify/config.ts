import { z } from 'zod';
import { unbracketed } from '#proto/ip.ts';

const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;

const isZone = (zone: string): boolean => {
  try {
    new Intl.DateTimeFormat('en', { timeZone: zone });
    return true;
  } catch {
    return false;
  }
};

/** What all channels have. */
const everyChannel = {
  severityMin: z
    .int()
    .min(1)
    .max(10)
    .default(1)
    .describe('Lowest severity that is sent to this channel'),
  timeoutMs: z
    .int()
    .min(100)
    .max(MINUTE_MS)
    .default(10 * SECOND_MS)
    .describe('Timeout of one attempt to send'),
};

const webhook = z.strictObject({
  url: z
    .string()
    .regex(/^https?:\/\//, 'expected http://... or https://...')
    .refine((url) => URL.canParse(url), 'not a web address')
    .describe('URL to which each message is posted; redirects are not followed'),
  secretFile: z
    .string()
    .min(1)
    .describe('File whose first line is the secret that signs each message (HMAC-SHA256)'),
  ...everyChannel,
});
export type WebhookSettings = z.output<typeof webhook>;

/** Zod's own pattern wants a public domain, and so rejects `root@localhost`. */
const MAIL_ADDRESS =
  /^(?:[\w'+&=-]+\.)*[\w'+&=-]+@(?:[A-Za-z0-9][A-Za-z0-9-]*\.)*[A-Za-z0-9][A-Za-z0-9-]*$/;
const mailAddress = z.email({ pattern: MAIL_ADDRESS, error: 'not an address of e-mail' }).max(254);

const host = z.string().min(1).max(255).overwrite(unbracketed);

const email = z
  .strictObject({
    host: host.describe('Name or address of the SMTP server'),
    port: z.int().min(1).max(65_535).default(587).describe('Port of the SMTP server'),
    security: z
      .enum(['starttls', 'tls', 'none'])
      .default('starttls')
      .describe('Required encryption; use `none` only for a server on this machine'),
    caFile: z
      .string()
      .min(1)
      .optional()
      .describe("PEM file of the certificate authorities to trust instead of Node's"),
    loginFile: z
      .string()
      .min(1)
      .optional()
      .describe('File with the user name in its first line and the password in its second'),
    from: mailAddress.describe('Sender address'),
    to: z.array(mailAddress).min(1).max(50).describe('Recipient addresses'),
    ...everyChannel,
  })
  .refine(({ security, loginFile }) => security !== 'none' || loginFile === undefined, {
    message: 'a password is sent only with starttls or tls',
    path: ['loginFile'],
  });
export type EmailSettings = z.output<typeof email>;

const slack = z.strictObject({
  urlFile: z
    .string()
    .min(1)
    .describe('File whose first line is the URL of the incoming webhook, which is a secret'),
  ...everyChannel,
});
export type SlackSettings = z.output<typeof slack>;

const syslog = z.strictObject({
  host: host.describe('Name or address of the syslog server'),
  port: z.int().min(1).max(65_535).default(514).describe('Port of the syslog server'),
  transport: z.enum(['udp', 'tcp']).default('udp').describe('Transport protocol'),
  facility: z.int().min(0).max(23).default(16).describe('Syslog facility; 16 is local0'),
  format: z
    .enum(['text', 'ecs', 'cef'])
    .default('text')
    .describe('Text with structured data, the Elastic Common Schema, or the Common Event Format'),
  ...everyChannel,
});
export type SyslogSettings = z.output<typeof syslog>;

const timeOfDay = z.string().regex(/^(?:[01]\d|2[0-3]):[0-5]\d$/, 'expected a time as 22:00');

const quiet = z.strictObject({
  from: timeOfDay.describe('Start of the quiet hours, such as 22:00'),
  to: timeOfDay.describe('End of the quiet hours, such as 07:00; held messages are sent then'),
  zone: z
    .string()
    .refine(isZone, 'not a time zone, as Europe/Berlin')
    .default('UTC')
    .describe('Time zone of both times, such as Europe/Berlin'),
  severityMin: z
    .int()
    .min(1)
    .max(10)
    .default(9)
    .describe('Lowest severity that is sent during quiet hours'),
});
export type QuietHours = z.output<typeof quiet>;

export const config = z.strictObject({
  webhook: webhook.optional().describe('Sends messages as signed JSON to a URL'),
  email: email.optional().describe('Sends messages by e-mail'),
  slack: slack.optional().describe('Sends messages to a chat with Slack-compatible webhooks'),
  syslog: syslog.optional().describe('Sends messages to a syslog server (RFC 5424)'),
  quiet: quiet.optional().describe('Hours in which only the most severe messages are sent'),
  group: z
    .string()
    .regex(/^[\w.-]{1,128}$/, 'expected letters, digits, dots, dashes')
    .default('notify')
    .describe('Consumer group under which its lag is shown'),
  gatherMs: z
    .int()
    .min(0)
    .max(10 * MINUTE_MS)
    .default(5 * SECOND_MS)
    .describe(
      'How long the first message about a matter waits, so that it can include what follows',
    ),
  repeatMs: z
    .int()
    .min(SECOND_MS)
    .default(10 * MINUTE_MS)
    .describe('A change is reported after this time; a rise in severity is reported at once'),
  perMinuteMax: z
    .int()
    .min(2)
    .max(1000)
    .default(10)
    .describe('Messages per minute; further ones are combined into one summary'),
  queueMax: z
    .int()
    .min(10)
    .max(10_000)
    .default(1000)
    .describe('Messages that can wait for a channel; above that, the least severe are dropped'),
  silentMs: z
    .int()
    .min(10 * SECOND_MS)
    .default(2 * MINUTE_MS)
    .describe('An agent is reported as silent if it has not acknowledged a policy for this long'),
  stallMs: z
    .int()
    .min(10 * SECOND_MS)
    .default(2 * MINUTE_MS)
    .describe(
      'A loss of quorum is reported if detections have waited this long and nothing was committed',
    ),
});

export type NotifyConfig = z.output<typeof config>;
