// Runs groups that come and go on two hosts, one for each storage backend, and prints the process's resources
// after each quarter of the cycles as JSON. Usage: node --expose-gc churn-process.mjs DIRECTORY CYCLES PORT PORT
import { rejects, strictEqual } from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { openDescriptors } from '../../../dist/lab/worlds/world/processes/open-descriptors.js';
import { connect } from '../../../dist/src/client/index.js';
import { RaftHost, snapshotPolicy } from '../../../dist/src/index.js';
import { nodeStoragePlatform } from '../../../dist/src/storage/disk/storage-platform.js';
import { fileStorage } from '../../../dist/src/storage/index.js';
import { tcpTransport } from '../../../dist/src/transport/index.js';

const [directory, cycles, ...ports] = process.argv.slice(2);
const AT_ONCE = 25;
const waiting = { timeoutMs: 120_000 };
const members = ['files', 'level'].map((id, at) => ({ id, address: `127.0.0.1:${ports[at]}` }));

let bytesWritten = 0;
let registryBytesMax = 0;
const platform = nodeStoragePlatform();
const disk = {
  ...platform.disk,
  // Preallocated zeros would make the count depend on when a segment begins.
  zerosAheadBytes: 0,
  async open(path, options) {
    if (path.includes('floor-failing')) throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });
    const file = await platform.disk.open(path, options);
    const write = file.write.bind(file);
    file.write = (offset, bytes) => {
      // How many changes share a snapshot of the registry depends on timing, so only its size is measured.
      if (path.includes('snapshots-kontiki.groups'))
        registryBytesMax = Math.max(registryBytesMax, bytes.length);
      // Terms, votes and watermarks have a fixed size, and a busy machine writes many more for its elections.
      else if (!/\/(hard-state-\d|mark)$/.test(path)) bytesWritten += bytes.length;
      return write(offset, bytes);
    };
    return file;
  },
};

const hosts = await Promise.all(
  members.map(({ id, address }) =>
    RaftHost.open({
      id,
      storage: fileStorage({ directory: join(directory, id), backend: id, platform: { ...platform, disk } }),
      transport: tcpTransport({ listen: address }),
    }),
  ),
);

function optionsOf({ restore = async () => {} } = {}) {
  // The ballast makes a state machine that is kept alive stand out in the heap.
  const stateMachine = {
    ballast: new Array(4096).fill(0),
    apply: (n) => n,
    query: () => 1,
    snapshot: () => [],
    restore,
  };
  return {
    stateMachine,
    bootstrap: { members },
    serveClients: true,
    snapshots: snapshotPolicy({ keepEntries: 0 }),
    raft: { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300, heartbeatIntervalMs: 50 },
    storageStallMs: 120_000,
  };
}

async function use(group) {
  const client = connect({ members, group });
  strictEqual(await client.propose(7, waiting), 7);
  await client.close();
}

async function cycle(number, lane) {
  // Every other cycle reuses a name.
  const group = number % 2 === 0 ? `job-${number}` : `lane-${lane}`;
  const nodes = await Promise.all(hosts.map((host) => host.open(group, optionsOf())));
  await use(group);
  await nodes[0].read(null, { ...waiting, whenNoLeader: 'wait' });
  await nodes[0].snapshot();
  await Promise.all(nodes.map((node) => node.close()));

  const late = connect({ members, group });
  await rejects(late.propose(7, { timeoutMs: 20 }));
  await late.close();
  await rejects(hosts[0].open(group, optionsOf({ restore: () => Promise.reject(new Error('no')) })));
  await Promise.all(hosts.map((host) => rejects(host.open(`failing-${number}`, optionsOf()), /EIO/)));
  await Promise.all(hosts.map((host) => host.remove(group)));
}

function sample(cyclesDone) {
  globalThis.gc();
  globalThis.gc();
  return {
    cycles: cyclesDone,
    heapBytes: process.memoryUsage().heapUsed,
    descriptors: openDescriptors(),
    timers: process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length,
    files: readdirSync(directory, { recursive: true }).length,
    bytesWritten,
    registryBytesMax,
  };
}

// One group stays, so that its entries share files with those of the others.
await Promise.all(hosts.map((host) => host.open('steady', optionsOf())));
await use('steady');
const samples = [];
let begun = 0;
for (let quarter = 1; quarter <= 4; quarter += 1) {
  const until = (Number(cycles) * quarter) / 4;
  const lanes = Array.from({ length: AT_ONCE }, async (_, lane) => {
    while (begun < until) await cycle(begun++, lane);
  });
  await Promise.all(lanes);
  // Writing to the group also waits for the disk work that the last cycles have queued.
  await use('steady');
  samples.push(sample(begun));
}
await Promise.all(hosts.map((host) => host.close()));
console.log(JSON.stringify(samples));
