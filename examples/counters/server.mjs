// Runs one server of the cluster. Usage: node server.mjs n1
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { CommandRefused, KontikiError, RaftNode, Removed } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { Counters } from './counters.mjs';
import { members } from './members.mjs';

// `npm run chaos` gives each server an id, a directory and an address to listen on.
const { KONTIKI_ID, KONTIKI_DIRECTORY, KONTIKI_LISTEN } = process.env;
const self = members.find(({ id }) => id === (process.argv[2] ?? KONTIKI_ID));
if (self === undefined) {
  exitWithError(
    `Pass the id of a server listed in members.mjs, for example: node server.mjs ${members[0].id}`,
  );
}

// Set the HOST environment variable to listen on a different host than the one in members.mjs, as in a
// container. An IPv6 host has brackets in an address, such as [::1]:8001, but none in the result.
const listenAt = (address) => {
  const colon = address.lastIndexOf(':');
  const host = process.env.HOST || address.slice(0, colon);
  return { host: host.replace(/^\[(.*)\]$/, '$1'), port: Number(address.slice(colon + 1)) };
};
const formatAddress = ({ host, port }) => (host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`);

// Handle signals before opening the node, because the first process of a container ignores those that it does
// not handle. Opening can take long, and is as safe to interrupt as any other step. Use `on` rather than `once`,
// because Ctrl-C may be pressed twice.
let stop = () => process.exit(0);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stop());

// Servers on several machines need the same secret, from `npx kontiki secret`. Without credentials, a server can
// listen only on the loopback.
const secret = process.env.KONTIKI_SECRET;
// For separate rights, use certificates in its place: npx kontiki certs certs --members n1,n2,n3
const hasTls = existsSync('certs');
// The files are read for each new connection, so renewed certificates need no restart.
const readCertificates = () => ({
  ca: readFileSync('certs/ca.pem'),
  cert: readFileSync(`certs/${self.id}.pem`),
  key: readFileSync(`certs/${self.id}.key`),
});

const node = await RaftNode.open({
  id: self.id,
  // The group name keeps this cluster separate from other projects, even if they use the same addresses. The
  // log is stored under this name.
  group: 'counters',
  // The cluster is created when all of these servers first start. A server that is added later asks to join
  // it.
  bootstrap: { members: members.map(({ id, address }) => ({ id, address })) },
  storage: fileStorage({ directory: KONTIKI_DIRECTORY ?? `data/${self.id}` }),
  transport: tcpTransport({
    listen: KONTIKI_LISTEN ?? formatAddress(listenAt(self.address)),
    secret,
    tls: hasTls ? readCertificates : undefined,
  }),
  address: self.address,
  stateMachine: new Counters(),
  // A follower forwards commands to the leader, so clients can write to any server.
  forwardProposals: true,
  // Serves `kontiki status`, `kontiki backup` and the like at `address`. They need the secret or the admin
  // certificate. Without either, every user of this machine can download all data and remove servers.
  serveAdmin: { insecure: secret === undefined && !hasTls },
}).catch((error) => exitWithError(`${self.id} cannot start: ${error.message}`));
stop = () => node.close();

node.on('leader-changed', ({ leader, term }) => {
  if (leader === self.id) console.log(`${self.id} is the leader in term ${term}`);
});

// After a few seconds without a leader, log why, and again whenever the reason changes.
let secondsWithoutLeader = 0;
let lastReason = null;
setInterval(() => {
  const { leader, notReady } = node.status();
  secondsWithoutLeader = leader === null ? secondsWithoutLeader + 1 : 0;
  const reason = secondsWithoutLeader > 3 ? notReady : null;
  if (reason !== null && reason !== lastReason) console.log(`${self.id} is waiting: ${reason}`);
  lastReason = reason;
}, 1_000).unref();

// GET /apples reads the counter "apples", and POST /apples?by=5 adds 5 to it. Every server handles both.
const server = createServer(async (request, response) => {
  if (!request.url.startsWith('/')) return response.writeHead(400).end('expected a path, such as /apples\n');
  const { pathname, searchParams } = new URL(`http://localhost${request.url}`);
  // The readiness check, for load balancers and supervisors: 200 means that this server has caught up.
  if (request.method === 'GET' && pathname === '/ready') {
    const { notReady } = node.status();
    return response.writeHead(notReady === null ? 200 : 503).end(`${notReady ?? 'ready'}\n`);
  }
  const name = pathname.slice(1);
  try {
    const command = { name, by: Number(searchParams.get('by') ?? 1) };
    const unknown = [...searchParams.keys()].filter((key) => !Object.hasOwn(command, key));
    if (unknown.length > 0) return response.writeHead(400).end(`unknown query parameter: ${unknown}\n`);
    if (!['GET', 'POST'].includes(request.method))
      return response.writeHead(405, { allow: 'GET, POST' }).end();
    const value = request.method === 'POST' ? await node.propose(command) : await node.read(name);
    response.end(`${typeof value === 'object' ? JSON.stringify(value) : value}\n`);
  } catch (error) {
    if (error instanceof CommandRefused) return response.writeHead(409).end(`${error.message}\n`);
    // The text of any other error can have paths or addresses, so it goes only to the log.
    console.error(`${self.id} has failed a request: ${error}`);
    // If `outcomeKnown` is false, the command may have been applied, so retrying it could apply it twice.
    const unknown = error instanceof KontikiError && !error.outcomeKnown;
    response.writeHead(503).end(`unavailable${unknown ? ' (the command may have been applied)' : ''}\n`);
  }
});
server.on('error', ({ message }) => {
  console.error(
    `${self.id} cannot serve clients: ${message}. Free that address, or change it in members.mjs.`,
  );
  process.exitCode = 1;
  node.close();
});
server.listen(listenAt(self.http));

// The node stops when it is closed, is removed from the cluster, or hits a fatal error. After a fatal error
// the process exits with code 1, so that a supervisor restarts it.
node.once('stopped', ({ error }) => {
  if (error !== null) console.error(`${self.id} has stopped: ${error.message}`);
  if (error !== null && !(error instanceof Removed)) process.exitCode = 1;
  server.close();
  // Allow a second for the last responses. A client that stays connected must not keep the process alive.
  setTimeout(() => server.closeAllConnections(), 1_000).unref();
});

function exitWithError(message) {
  console.error(message);
  process.exit(1);
}
