/** Authenticates a client by a certificate that the authority in `api.tls.ca` has signed. */
import type { TLSSocket } from 'node:tls';
import type { FastifyRequest } from 'fastify';
import { plainAddress } from '../http/networks.ts';
import type { Identity, Role } from './identity.ts';

/** Identifies the caller by the certificate's common name. A proxy's certificate is ignored, as it does not identify the client. */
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
