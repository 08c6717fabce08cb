/** An OpenID Connect login takes place outside the dashboard, so a browser whose login fails gets this error page. */
import { createHash } from 'node:crypto';
import type { FastifyInstance } from 'fastify';
import { NOTICE_HEAD } from '../http/notice-head.ts';
import { PROBLEM_TYPE, type Problem } from '../http/problem.ts';

const STYLE =
  'body { font: 15px / 1.5 system-ui, sans-serif; max-width: 70ch; margin: 44px auto; padding: 0 16px; overflow-wrap: anywhere }';
const STYLE_HASH = createHash('sha256').update(STYLE).digest('base64');
const POLICY = `default-src 'none'; style-src 'sha256-${STYLE_HASH}'; img-src data:; frame-ancestors 'none'`;

const asText = (text: string): string =>
  text.replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);

const pageOf = ({ detail }: Problem): string => `${NOTICE_HEAD}
<style>${STYLE}</style>
<h1>The login has failed.</h1>
<p>${asText(detail)}</p>
<p><a href="/">Back to the login</a></p>
</html>
`;

/**
 * Renders the problems of routes below `prefix` as a page for clients that accept HTML. Add it after the audit log's hook, which reads
 * the problem.
 */
export const showRefusals = (app: FastifyInstance, prefix: string): void => {
  app.addHook('onSend', async ({ routeOptions, headers }, reply, answer) => {
    if (!routeOptions.url?.startsWith(prefix) || !headers.accept?.includes('text/html')) {
      return answer;
    }
    if (!String(reply.getHeader('content-type')).startsWith(PROBLEM_TYPE)) return answer;
    reply.type('text/html; charset=utf-8').header('content-security-policy', POLICY);
    return pageOf(JSON.parse(String(answer)) as Problem);
  });
};
