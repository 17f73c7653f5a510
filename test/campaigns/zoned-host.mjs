// Runs one host in a zone until its parent goes away. All groups start on the first member.
// Usage: node zoned-host.mjs ID ZONE DIRECTORY GROUPS ID=ADDRESS...
import { RaftHost } from '../../dist/src/index.js';
import { fileStorage } from '../../dist/src/storage/index.js';
import { tcpTransport } from '../../dist/src/transport/index.js';

const [id, zone, directory, count, ...endpoints] = process.argv.slice(2);
const members = endpoints.map((endpoint) => endpoint.split('=')).map(([id, address]) => ({ id, address }));
const raft = { heartbeatIntervalMs: 250, electionTimeoutMinMs: 2500, electionTimeoutMaxMs: 4000 };

function list() {
  const values = [];
  return { apply: (value) => void values.push(value), query: () => values };
}

await RaftHost.open({
  id,
  zone,
  storage: fileStorage({ directory }),
  transport: tcpTransport({ listen: members.find((member) => member.id === id).address }),
  serveAdmin: { insecure: true },
  groups: () => ({ stateMachine: list(), serveClients: true, raft }),
  initialGroups: Array.from({ length: Number(count) }, (_, at) => ({
    name: `g${at}`,
    members: [members[0]],
  })),
});
process.on('disconnect', () => process.exit());
process.send('open');
