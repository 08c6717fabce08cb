import { features } from '#actors/features/protocol.ts';
import { defineActor } from '#runtime/actor.ts';
import { core } from './core.ts';
import { io } from './io.ts';
import { telemetry } from './protocol.ts';

export default defineActor({
  self: telemetry,
  core,
  sends: [features],
  io,
  counters: [
    'exporter_flows_abandoned',
    'exporter_flows_delayed',
    'exporter_flows_full',
    'exporter_flows_late',
    'exporter_packets_dropped',
    'exporter_packets_lost',
    'exporter_packets_malformed',
    'exporter_packets_refused',
    'exporter_records_lost',
    'exporter_records_malformed',
    'exporter_sets_unread',
    'files_truncated',
    'packets_dropped',
    'packets_malformed',
    'rows_malformed',
    'stalls',
    'table_failures',
  ],
});
