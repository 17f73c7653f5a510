// Sends lone writes to the 64 groups of a host, and prints its memory as lines of JSON.
// usage: node --expose-gc lone-writer.mjs DIRECTORY WRITES [INDEXED_BLOCKS_MAX]
import { cell, defineStateMachine, RaftHost } from '../../../dist/src/index.js';
import { sizes } from '../../../dist/src/platform/sizes.js';
import { fileStorage } from '../../../dist/src/storage/index.js';
import { memoryNetwork } from '../../../dist/src/transport/index.js';

const [directory, count, blocksMax = sizes.indexedBlocksMax] = process.argv.slice(2);
sizes.indexedBlocksMax = Number(blocksMax);
const counter = defineStateMachine({
  tables: { total: cell(0) },
  commands: { add: (db) => db.total.set(db.total.get() + 1) },
  queries: { total: (db) => db.total.get() },
});
const members = [{ id: 'a', address: 'a' }];
const host = await RaftHost.open({
  id: 'a',
  initialGroups: Array.from({ length: 64 }, (_, at) => ({ name: `g${at}`, members })),
  storage: fileStorage({ directory }),
  transport: memoryNetwork().transport('a'),
  groups: () => ({ stateMachine: counter.create(), forwardProposals: true, requestTimeoutMs: 120_000 }),
});
const nodes = [...host.nodes.values()];
let snapshots = 0;
for (const node of nodes) node.on('snapshot-taken', () => snapshots++);

function report(fields) {
  globalThis.gc();
  const { heapUsed, arrayBuffers, rss } = process.memoryUsage();
  const [heapMib, buffersMib, rssMib] = [heapUsed, arrayBuffers, rss].map((bytes) =>
    Math.round(bytes / 2 ** 20),
  );
  console.log(
    JSON.stringify({
      ...fields,
      heapMib,
      buffersMib,
      rssMib,
      snapshots,
      seconds: Math.round(process.uptime()),
    }),
  );
}

let [sent, writes] = [0, 0];
const totals = await Promise.all(
  nodes.map(async (node) => {
    const api = counter.bind(node);
    while (sent++ < count) {
      await api.add();
      if (++writes % (count / 20) === 0) report({ writes });
    }
    return api.total();
  }),
);
report({ total: totals.reduce((sum, total) => sum + total) });
await host.close();
