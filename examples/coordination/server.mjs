// Runs one instance of the application. Usage: node server.mjs n1
import { createServer } from 'node:http';
import { KontikiError, RaftNode, Removed } from 'kontiki';
import { CoordinationRefused, coordination } from 'kontiki/coordination';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { CONFIG_PREFIX, startApp } from './app.mjs';
import { members } from './members.mjs';

const VALUE_BYTES_MAX = 64 * 1024;

const self = members.find(({ id }) => id === process.argv[2]);
if (self === undefined) {
  exitWithError(
    `Pass the id of a server listed in members.mjs, for example: node server.mjs ${members[0].id}`,
  );
}

// Handle signals before opening the node, because the first process of a container ignores those that it does
// not handle.
let stop = () => process.exit(0);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stop());

// Servers on several machines need the same secret, from `npx kontiki secret`. Without one, a server can listen
// only on the loopback.
const secret = process.env.KONTIKI_SECRET;
const node = await RaftNode.open({
  id: self.id,
  // The group name keeps this cluster separate from other projects, even if they use the same addresses.
  group: 'coordination',
  // The cluster is created when all of these servers first start. From then on, a majority is enough.
  bootstrap: { members: members.map(({ id, address }) => ({ id, address })) },
  storage: fileStorage({ directory: `data/${self.id}` }),
  transport: tcpTransport({ listen: self.address, secret }),
  // These serve `kontiki locks`, `kontiki kv`, `kontiki status` and the like. Without a secret, every user of this
  // machine can change all data and remove servers.
  serveClients: true,
  serveAdmin: { insecure: secret === undefined },
  ...coordination(),
}).catch((error) => exitWithError(`${self.id} cannot start: ${error.message}`));

if (self === members[0])
  console.log(`To see the locks, run: npx kontiki locks --endpoints ${self.address} --group ${node.group}`);

const app = startApp(node, { log: (message) => console.log(`${self.id} ${message}`) });
// The application needs the node to release its lock, so it stops first.
stop = () => app.stop().then(() => node.close());

/** Returns the status and body of the response. There is no authentication, so keep this port private. */
async function respondTo(request) {
  const { method } = request;
  const [url] = request.url.split('?');
  if (method === 'GET' && url === '/config')
    return app.config === null ? [503, 'the configuration is not loaded yet'] : [200, app.config];
  if (method === 'GET' && url === '/report') {
    const entry = await app.kv.get('report');
    return entry === null ? [404, 'the job has not run yet'] : [200, entry.value];
  }
  const name = /^\/config\/([\w.-]+)$/.exec(url)?.[1];
  if (name !== undefined && method === 'PUT') {
    const value = await readBody(request);
    if (value === null) return [413, `a value may have at most ${VALUE_BYTES_MAX} bytes`];
    const { revision } = await app.kv.put(CONFIG_PREFIX + name, value);
    return [200, { revision }];
  }
  if (name !== undefined && method === 'DELETE') {
    const { revision } = await app.kv.delete(CONFIG_PREFIX + name);
    return [200, { revision }];
  }
  return [404, 'expected GET /report, GET /config, PUT /config/NAME or DELETE /config/NAME'];
}

/** Returns the body as text, or null if it is too large. */
async function readBody(request) {
  const chunks = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes <= VALUE_BYTES_MAX) chunks.push(chunk);
  }
  return bytes <= VALUE_BYTES_MAX ? Buffer.concat(chunks).toString() : null;
}

const server = createServer(async (request, response) => {
  const [status, body] = await respondTo(request).catch((error) => {
    if (error instanceof CoordinationRefused) return [400, `refused: ${error.reason}`];
    // The text of an error can have paths or addresses, so it goes only to the log.
    console.error(`${self.id} has failed a request: ${error}`);
    const isUnknown = error instanceof KontikiError && !error.outcomeKnown;
    return [503, `unavailable${isUnknown ? ' (the change may have been applied)' : ''}`];
  });
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(status === 200 ? body : { error: body })}\n`);
});
server.on('error', ({ message }) => {
  console.error(
    `${self.id} cannot serve clients: ${message}. Free that address, or change it in members.mjs.`,
  );
  process.exitCode = 1;
  stop();
});
// An IPv6 host has brackets in an address, such as [::1]:8001, but none in `listen`.
const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(self.http);
server.listen({ host, port: Number(port) });

// The node stops when it is closed, is removed from the cluster, or hits a fatal error. After a fatal error
// the process exits with code 1, so that a supervisor restarts it.
node.once('stopped', ({ error }) => {
  if (error !== null) console.error(`${self.id} has stopped: ${error.message}`);
  if (error !== null && !(error instanceof Removed)) process.exitCode = 1;
  app.stop();
  server.close();
  // Allow a second for the last responses. A client that stays connected must not keep the process alive.
  setTimeout(() => server.closeAllConnections(), 1_000).unref();
});

function exitWithError(message) {
  console.error(message);
  process.exit(1);
}
