/** The genesis of the chain as this node has it. A client that checks proofs compares it with the hash that it knows. */
import { readFile } from 'node:fs/promises';
import type { FastifyInstance } from 'fastify';
import type { JsonObject } from '#proto/json.ts';
import type { NodeSettings } from '#runtime/actor.ts';
import { ProblemError } from '../http/conventions.ts';
import { addRoute } from '../http/routes.ts';
import type { GenesisView } from '../views.ts';

/** Rejects if the file cannot be read. */
export const genesisView = async ({
  file,
  sha256,
}: NodeSettings['genesis']): Promise<GenesisView> => ({
  sha256,
  genesis: JSON.parse(await readFile(file, 'utf8')) as JsonObject,
});

/** `check` rejects unexpected query parameters. */
export const addGenesis = (
  app: FastifyInstance,
  place: NodeSettings['genesis'],
  check: (request: { readonly query: unknown }) => void,
): void => {
  const genesis = async (request: { readonly query: unknown }): Promise<GenesisView> => {
    check(request);
    try {
      return await genesisView(place);
    } catch (fault) {
      throw new ProblemError(
        'unavailable',
        `the genesis cannot be read: ${(fault as Error).message}`,
      );
    }
  };
  addRoute(app, '/genesis', { GET: genesis }, { role: { GET: 'viewer' } });
};
