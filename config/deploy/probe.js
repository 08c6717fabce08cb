/**
 * `node probe.js <url>`: exit 0 when the answer is 2xx, else 1. For probes from inside a container; plain JavaScript, so that it
 * starts at once. An API with TLS or accounts is asked through its socket in the data folder.
 */
import http from 'node:http';
import { urlToHttpOptions } from 'node:url';

const url = new URL(process.argv[2]);
const signal = AbortSignal.timeout(4000);
const dataDir = process.env.CYBERMESH_NODE__DATADIR;

/** The status, or undefined where nobody answers. The default agent and `fetch` would go through a proxy that the environment names. */
const statusOf = ({ get }, place) =>
  new Promise((answered) => {
    const asked = { ...place, agent: false, signal };
    get(asked, ({ statusCode }) => answered(statusCode)).on('error', () => answered(undefined));
  });
const bySocket = () =>
  statusOf(http, { socketPath: `${dataDir}/api.sock`, path: url.pathname + url.search });
const byAddress = async () =>
  statusOf(url.protocol === 'https:' ? await import('node:https') : http, urlToHttpOptions(url));

const status = (dataDir && (await bySocket())) || (await byAddress());
process.exit(status >= 200 && status < 300 ? 0 : 1);
