/** Authenticates a client by a certificate that the authority in `api.tls.ca` has signed. */
import type { TLSSocket } from 'node:tls';
import type { FastifyRequest } from 'fastify';
import { plainAddress } from '../http/networks.ts';
import type { Identity, Role } from './identity.ts';

/** By the common name of the certificate. That of a proxy says nothing about whom it calls for. */
export const byCertificate = (
  request: FastifyRequest,
  roles: { readonly [name: string]: Role },
): Identity | undefined => {
  const socket = request.raw.socket as TLSSocket;
  const isDirect = plainAddress(request.ip) === plainAddress(socket.remoteAddress ?? '');
  if (!socket.authorized || !isDirect) return undefined;
  const name = socket.getPeerCertificate().subject?.CN;
  return typeof name === 'string' && Object.hasOwn(roles, name)
    ? { name, role: roles[name]!, by: 'certificate' }
    : undefined;
};
