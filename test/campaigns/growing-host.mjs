// Runs one host whose groups start on the first three members, until its parent goes away.
// Usage: node growing-host.mjs ID DIRECTORY GROUPS ID=ADDRESS...
import { RaftHost } from '../../dist/src/index.js';
import { fileStorage } from '../../dist/src/storage/index.js';
import { tcpTransport } from '../../dist/src/transport/index.js';

const [id, directory, count, ...endpoints] = process.argv.slice(2);
const members = endpoints.map((endpoint) => endpoint.split('=')).map(([id, address]) => ({ id, address }));

// Bootstrapping hundreds of groups at once can block the event loop of a busy machine for seconds.
const raft = { heartbeatIntervalMs: 500, electionTimeoutMinMs: 5000, electionTimeoutMaxMs: 10_000 };

function list() {
  const values = [];
  return { apply: (value) => void values.push(value), query: () => values };
}

await RaftHost.open({
  id,
  storage: fileStorage({ directory }),
  transport: tcpTransport({ listen: members.find((member) => member.id === id).address }),
  serveAdmin: { insecure: true },
  groups: () => ({ stateMachine: list(), serveClients: true, raft }),
  initialGroups: Array.from({ length: Number(count) }, (_, at) => ({
    name: `g${at}`,
    members: [0, 1, 2].map((offset) => members[(at + offset) % 3]),
  })),
});
process.on('disconnect', () => process.exit());
process.send('open');
