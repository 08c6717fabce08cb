/** Messages for a chat that takes the incoming webhooks of Slack, as Mattermost and others do. */
import type { SlackSettings } from '../config.ts';
import { LATE_MS, minuteText, type Notice } from '../notice.ts';
import { failure, type Send, type Sender, secretIn } from './channel.ts';
import { post } from './http.ts';

const ESCAPES: { readonly [sign: string]: string } = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };

/** A zero-width character that breaks up mentions and links. */
const JOINER = '\u2060';

/**
 * Escapes Slack's control characters. Other chat servers also interpret Markdown and bare mentions, and share no escape for them, so
 * those are broken up with `JOINER`.
 */
export const slackText = (text: string): string =>
  text.replace(/@|\](?=\()|:(?=\/\/)/g, `$&${JOINER}`).replace(/[&<>]/g, (sign) => ESCAPES[sign]!);

/** The other channels have a field for the time. A chat shows only when a message arrived. */
const delayOf = ({ atMs }: Notice, nowMs: number): string =>
  nowMs - atMs > LATE_MS ? ` (queued at ${minuteText(atMs)})` : '';

const bodyOf = (notice: Notice, { node, now }: Sender): string =>
  JSON.stringify({
    ...{ text: slackText(`${node}: ${notice.text}${delayOf(notice, now())}`), mrkdwn: false },
    ...{ unfurl_links: false, unfurl_media: false },
  });

export const slack =
  ({ urlFile, timeoutMs }: SlackSettings, sender: Sender): Send =>
  async (notice, signal) => {
    try {
      const url = secretIn('urlFile', urlFile);
      if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
        throw new Error(`urlFile: the first line of ${urlFile} is not a URL`);
      }
      return await post({ url, headers: {}, body: bodyOf(notice, sender), timeoutMs, signal });
    } catch (fault) {
      return failure(fault, timeoutMs);
    }
  };
