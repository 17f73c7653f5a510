// Runs one replica in its own process. Arguments: ID LISTEN DIRECTORY MEMBERS. The certificate is reread for
// each connection.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';

const [id, listen, directory, members] = process.argv.slice(2);
const read = (name) => readFileSync(join(directory, 'certificates', name));

/** For each writer: the last number applied in sequence, and how many numbers arrived out of sequence. */
const writers = new Map();
const stateMachine = {
  apply({ writer, number }) {
    const { applied, outOfOrder } = writers.get(writer) ?? { applied: 0, outOfOrder: 0 };
    const isNext = number === applied + 1;
    writers.set(writer, isNext ? { applied: number, outOfOrder } : { applied, outOfOrder: outOfOrder + 1 });
    return number;
  },
  query: () => Object.fromEntries(writers),
  snapshot: () => [Buffer.from(JSON.stringify([...writers]))],
  async restore(chunks) {
    const parts = [];
    for await (const chunk of chunks) parts.push(chunk);
    writers.clear();
    for (const [writer, state] of JSON.parse(Buffer.concat(parts))) writers.set(writer, state);
  },
};

const node = await RaftNode.open({
  id,
  storage: fileStorage({ directory: join(directory, id) }),
  transport: tcpTransport({
    listen,
    reconnect: { toMs: 200 },
    tls: () => ({ key: read(`${id}.key`), cert: read(`${id}.pem`), ca: read('ca.pem') }),
  }),
  stateMachine,
  bootstrap: { members: JSON.parse(members) },
  serveClients: true,
});
process.once('SIGTERM', () => node.close());
await node.ready({ timeoutMs: 60_000 });
process.send('ready');
process.disconnect();
