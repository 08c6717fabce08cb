/**
 * The dashboard on the port of the API, beside /api/v1: files that were built for it (runtime/bundle/page.ts). They are the same
 * for everybody and say nothing of this node, so nobody has to log in to read them.
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteHandlerMethod } from 'fastify';
import { isShortage } from '#native/shortage.ts';
import { FIRST, KNOWN } from '../client.ts';
import { ProblemError } from './conventions.ts';
import { NOTICE_HEAD } from './notice-head.ts';
import { PREFIX } from './routes.ts';

/** Where the files are: `index.html.gz`, and `assets/` with names that change with their content. */
export type PageFolder = () => Promise<string>;

const TYPES: { readonly [extension: string]: string } = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
};

/** Allows only resources from this server and no inline script or style, so that text from the network can never run as code. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'self'",
  "frame-ancestors 'none'",
].join('; ');

/** Each view has a shareable URL. All paths below it serve the same page, which does its own routing. */
const VIEWS = ['incidents', 'enforcement', 'committee', 'actors', 'audit', 'settings'];

/** The views that need the lists of anomalies and policies: the start page and the incident pages. */
const LISTING = /^\/(?:incidents(?:\/.*)?)?$/;

/**
 * Preload links for the page's first requests, so that the browser sends them while it loads the script. It sends them without the
 * page's token, so only responses that are the same for all users are preloaded.
 */
const linksFor = ({ url }: FastifyRequest): string => {
  const lists = LISTING.test(url.split('?')[0]!) ? [FIRST.anomalies, FIRST.policies] : [];
  return [FIRST.overview, ...lists]
    .map((question) => `<${PREFIX}${question}>; rel=preload; as=fetch; crossorigin`)
    .join(', ');
};

/** In a checkout, the dashboard is built on the first request. After this long, the visitor gets a notice that reloads itself. */
const PATIENCE_MS = 3000;
const PREPARING = `${NOTICE_HEAD}
<h1>This page is being built.</h1>
<p>It was changed since somebody opened it last, and comes by itself in a few seconds.</p>
</html>
`;

const FOR_GOOD = 'public, max-age=31536000, immutable';

const takesGzip = ({ headers }: FastifyRequest): boolean =>
  /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/.test(String(headers['accept-encoding'] ?? ''));

const send = async (
  request: FastifyRequest,
  reply: FastifyReply,
  folder: string,
  name: string,
): Promise<FastifyReply> => {
  const packed = await readFile(path.join(folder, `${name}.gz`)).catch((fault: unknown) => {
    if (!isShortage(fault)) return undefined;
    throw new ProblemError('unavailable', 'the node cannot open a file now: try again later');
  });
  if (packed === undefined) {
    reply.callNotFound();
    return reply;
  }
  if (name.startsWith('assets/')) reply.header('cache-control', FOR_GOOD);
  reply.type(TYPES[path.extname(name)]!).header('vary', 'accept-encoding');
  if (!takesGzip(request)) return reply.send(gunzipSync(packed));
  return reply.header('content-encoding', 'gzip').send(packed);
};

export const addPage = (
  app: FastifyInstance,
  folderOf: PageFolder,
  patienceMs = PATIENCE_MS,
): void => {
  /** The folder is resolved once, because a page needs the assets of its own build. */
  let found: Promise<string> | undefined;
  const folder = async (): Promise<string> => {
    found ??= folderOf();
    try {
      return await found;
    } catch (fault) {
      found = undefined;
      const text = fault instanceof Error ? fault.message : String(fault);
      throw new ProblemError('unavailable', text);
    }
  };
  const config = { access: 'open' } as const;
  app.get<{ Params: { file: string } }>('/assets/:file', { config }, async (request, reply) => {
    const { file } = request.params;
    if (!/^[\w-]+\.(?:js|css)$/.test(file)) return reply.callNotFound();
    return send(request, reply, await folder(), `assets/${file}`);
  });
  app.get('/licences.txt', { config }, async (request, reply) =>
    send(request, reply, await folder(), 'licences.txt'),
  );
  const page: RouteHandlerMethod = async (request, reply) => {
    reply.header('content-security-policy', POLICY).header('cache-control', 'no-cache');
    const built = await Promise.race([folder(), pause(patienceMs, undefined, { ref: false })]);
    if (built === undefined) {
      return reply.code(503).header('refresh', '2').type(TYPES['.html']!).send(PREPARING);
    }
    // For an anonymous visitor the preloads would be refused, and each refusal is written to the audit log.
    if (request.identity !== undefined) {
      reply.header('link', linksFor(request)).header('server-timing', KNOWN);
    }
    return send(request, reply, built, 'index.html');
  };
  app.get('/', { config }, page);
  for (const view of VIEWS) {
    app.get(`/${view}`, { config }, page);
    app.get(`/${view}/*`, { config }, page);
  }
};
