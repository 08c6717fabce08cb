/** A scripted actor that announces its second restart on a broadcast channel, and completes it when the test replies. */
import { once } from 'node:events';
import scripted from '../fixtures/scripted.ts';

export default {
  ...scripted,
  io: async (_: object, { incarnation }: { incarnation: number }) => {
    if (incarnation > 1) {
      const channel = new BroadcastChannel('latecomer');
      channel.postMessage('starting');
      await once(channel, 'message');
      channel.close();
    }
    return { commands: {} };
  },
};
