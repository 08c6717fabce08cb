/** A table of made-up flows in a PostgreSQL database, filled by the server itself. */
import { FEATURE_NAMES } from '#proto/flow-batch.ts';
import type { PostgresServer } from '../servers/postgres.ts';

/** A value of row `i` (a SQL expression), deterministic and plausible for each feature. */
const expressionOf = (name: string, at: number): string => {
  if (name === 'src_port') return '(i * 7919) % 65536';
  if (name === 'dst_port') return '(ARRAY[80, 443, 22, 53])[(1 + i % 4)::INT4]';
  if (name === 'protocol') return '6';
  return `((i * ${2 * at + 3}) % 1009)::FLOAT8 / ${at % 3 === 0 ? 1 : 4}`;
};

const integers = new Set(['tot_fwd_pkts', 'tot_bwd_pkts', 'syn_flag_cnt', 'ack_flag_cnt']);

/** Rows per scanner. Each row is a SYN to one port and the reset that answers it. */
const PORTS = 200;
const scanOf = (name: string): string => {
  if (name === 'src_port') return `40000 + i % ${PORTS}`;
  if (name === 'dst_port') return `1 + i % ${PORTS}`;
  const ones = ['tot_fwd_pkts', 'tot_bwd_pkts', 'syn_flag_cnt', 'rst_flag_cnt', 'ack_flag_cnt'];
  if (ones.includes(name)) return '1';
  if (name.endsWith('header_len')) return '20';
  return name === 'protocol' ? '6' : name === 'flow_duration' ? '300' : '0';
};

type Filling = {
  readonly rows: string;
  readonly source: string;
  readonly target: string;
  readonly from: number;
  readonly to: number;
};

const fill = async (server: PostgresServer, table: string, filling: Filling): Promise<void> => {
  const { rows, source, target, from, to } = filling;
  const select = `SELECT i::INT8 AS id, ${source}::INET AS src_ip, ${target}::INET AS dst_ip,
    TIMESTAMPTZ '2026-01-01 00:00:00+00' + i * INTERVAL '1 millisecond' AS timestamp,
    ${rows} FROM generate_series(${from}::INT8, ${to}::INT8) AS i`;
  if (from > 1) {
    await server.execute(`INSERT INTO ${table} ${select}`);
    return;
  }
  await server.execute(`CREATE TABLE ${table} AS ${select}`);
  await server.execute(`ALTER TABLE ${table} ADD PRIMARY KEY (id)`);
};

/** Adds `rows` rows with IDs starting at `from`: CICFlowMeter's features, addresses and time. */
export const fillFlowTable = (
  server: PostgresServer,
  table: string,
  rows: number,
  from = 1,
): Promise<void> => {
  const columns = FEATURE_NAMES.map((name, at) => {
    const value = integers.has(name) ? `1 + (i * ${at}) % 13` : expressionOf(name, at);
    return `${value} AS ${name}`;
  });
  const source = "('10.' || i % 4 || '.' || i % 200 || '.' || i % 250)";
  const target = "'192.0.2.9'";
  return fill(server, table, {
    ...{ rows: columns.join(', '), source, target },
    ...{ from, to: from + rows - 1 },
  });
};

/** Adds detectable scans: each scanner in turn probes 200 ports of its own target in 200 ms. */
export const fillScanTable = (
  server: PostgresServer,
  table: string,
  scanners: number,
): Promise<void> => {
  const rows = FEATURE_NAMES.map((name) => `${scanOf(name)} AS ${name}`).join(', ');
  const [source, target] = ['198.51.100.', '192.0.2.'].map(
    (network) => `('${network}' || (i - 1) / ${PORTS})`,
  ) as [string, string];
  return fill(server, table, { rows, source, target, from: 1, to: scanners * PORTS });
};
