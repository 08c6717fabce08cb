/**
 * `node probe.js <url>`: exit 0 when the answer is 2xx, else 1 with the reason, which Kubernetes shows in the pod's events. For probes
 * from inside a container; plain JavaScript, so that it starts at once. An API with TLS or accounts is asked through its socket in the
 * data folder.
 */
const { urlToHttpOptions } = process.getBuiltinModule('node:url');

const TIMEOUT_S = 4;
const SHOWN_CHARACTERS_MAX = 500;

const url = new URL(process.argv[2]);
const signal = AbortSignal.timeout(TIMEOUT_S * 1000);
const dataDir = process.env.CYBERMESH_NODE__DATADIR;

/** The response, or the error where nobody answers. The default agent and `fetch` would go through a proxy that the environment names. */
const ask = (protocol, place) =>
  new Promise((answered) => {
    // An import of `node:http` would also load a WebSocket client, which doubles the cost of each probe.
    const { get } = process.getBuiltinModule(protocol === 'https:' ? 'node:https' : 'node:http');
    get({ ...place, agent: false, signal }, answered).on('error', answered);
  });

const textOf = (response) =>
  new Promise((read) => {
    let text = '';
    response.setEncoding('utf8').on('data', (part) => {
      text = (text + part).slice(0, SHOWN_CHARACTERS_MAX);
    });
    response.on('close', () => read(text));
  });

const reasonOf = async (answer) => {
  if (answer.statusCode) return `answers ${answer.statusCode} ${await textOf(answer)}`;
  if (signal.aborted) return `does not answer within ${TIMEOUT_S} s`;
  if (answer.code !== 'ECONNREFUSED') return `cannot be asked: ${answer.message}`;
  return 'refuses the connection: the node is still starting, or its API listens elsewhere';
};

const socket = { socketPath: `${dataDir}/api.sock`, path: url.pathname + url.search };
const bySocket = dataDir ? await ask('http:', socket) : undefined;
const answer = bySocket?.statusCode ? bySocket : await ask(url.protocol, urlToHttpOptions(url));
if (answer.statusCode >= 200 && answer.statusCode < 300) process.exit(0);
console.error(`${url} ${await reasonOf(answer)}`);
process.exit(1);
