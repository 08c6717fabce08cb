/** Adds the routes whose responses the core does not compose. */
import type { FastifyInstance } from 'fastify';
import type { IoPort } from '#runtime/actor.ts';
import type { ApiConfig } from './config.ts';
import type { Answer, Self } from './core.ts';
import { addExplanations } from './parts/explanations.ts';
import { addInside, controlOf } from './parts/inside.ts';
import { addJudging } from './parts/judging.ts';
import { addMeasured } from './parts/measured.ts';
import { addOrders } from './parts/orders.ts';
import type { Request } from './requests/request.ts';

export const addParts = (
  app: FastifyInstance,
  config: ApiConfig,
  port: IoPort<Self>,
  ask: (request: Request) => Promise<Answer>,
): void => {
  const control = controlOf(port.node.dataDir);
  app.addHook('onClose', async () => control.close());
  addInside(app, control);
  addOrders(app, config, port, control, ask);
  addMeasured(app, port);
  addExplanations(app, config, port, ask);
  addJudging(app, ask);
};
