/** Feedback's core and io over a real store. */
import { mkdirSync } from 'node:fs';
import { config } from '#actors/feedback/config.ts';
import { createCore } from '#actors/feedback/core.ts';
import { io } from '#actors/feedback/io.ts';
import type { AnomalyView } from '#actors/feedback/lifecycle.ts';
import type { Commands, Self } from '#actors/feedback/state.ts';
import { crypto } from '#native/crypto.ts';
import { recorder } from '#runtime/recorder.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { portOf } from '#test/kit/chain/executor-host.ts';

export const stored = (id: string, srcIp = '198.51.100.7', confidence = 0.9) => ({
  ...{ id, type: 'port_scan', source: 'd', srcIp, dstIp: '', severity: 5, confidence },
  ...{ detectedAtMs: 1, state: 'PUBLISHED' as const, transitions: [], height: 0 },
  ...{ admittedBy: [], rejectedBy: [], committedBy: [] },
});
const NOTHING = {
  heights: new Map(),
  policies: new Map(),
  acks: new Map(),
  harms: new Map(),
  early: [],
};

/** The store knows these anomalies. */
export const open = async (folder: string, ...anomalies: ReturnType<typeof stored>[]) => {
  mkdirSync(folder, { recursive: true });
  const mailbox: Self[] = [];
  const settings = config.parse({});
  const adapter = await io(settings, portOf<Self>(folder, testGenesis(), mailbox));
  const changes = { ...NOTHING, anomalies: new Map(anomalies.map((one) => [one.id, one])) };
  await adapter.commands.save({ changes, records: [] });
  mailbox.length = 0;
  const core = createCore(crypto);
  const state = core.init(settings);
  const fx = recorder<Self, Commands>();
  const ask = async (question: object, atMs = 1): Promise<Record<string, unknown>> => {
    core.step(state, { ...question, replyTo: 'asker' } as unknown as Self, fx, atMs);
    for (const { command, argument } of fx.take()) {
      await adapter.commands[command as 'one'](argument as never);
    }
    core.step(state, mailbox.shift()!, fx, atMs);
    return fx.take().find(({ effect }) => effect === 'reply')?.answer as Record<string, unknown>;
  };
  /** An agent says of the policies against these that they stop ordinary clients. */
  const hurt = async (ids: readonly string[], atMs: number): Promise<void> => {
    const harms = new Map(ids.map((id) => [id, atMs]));
    await adapter.commands.save({
      changes: { ...NOTHING, anomalies: new Map(), harms },
      records: [],
    });
    mailbox.length = 0;
  };
  const viewOf = async (id: string) => {
    const { anomaly } = await ask({ kind: 'one', id });
    return JSON.parse(new TextDecoder().decode(anomaly as Uint8Array)) as AnomalyView;
  };
  const saidOf = async (id: string) => (await viewOf(id)).judgement;
  return { ask, hurt, viewOf, saidOf, close: async () => adapter.close?.() };
};
