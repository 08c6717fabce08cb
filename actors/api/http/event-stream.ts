/** Turns a reply into a stream of server-sent events. */
import type { ServerResponse } from 'node:http';
import type { FastifyReply } from 'fastify';

/** Takes the response over from Fastify and sends its head, with the headers that hooks have set. */
export const openEventStream = (reply: FastifyReply): ServerResponse => {
  const { raw } = reply.hijack();
  for (const [name, value] of Object.entries(reply.getHeaders())) {
    if (value !== undefined) raw.setHeader(name, value);
  }
  // Without the second header, nginx as a proxy holds events back until its buffer is full.
  raw.writeHead(200, { 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' });
  raw.flushHeaders();
  return raw;
};
