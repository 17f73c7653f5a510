// One replica of the guide's state machine, for large-state.campaign.ts. It answers each call of its parent.
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftNode, scalingSnapshotPolicy } from '../../dist/src/index.js';
import { fileStorage } from '../../dist/src/storage/index.js';
import { tcpTransport } from '../../dist/src/transport/index.js';

const { id, address, members, folder } = JSON.parse(process.argv[2]);
const { Seats } = await import(`${folder}/seats.mjs`);
const seats = new Seats();
const node = await RaftNode.open({
  id,
  address,
  ...(members.some((member) => member.id === id) ? { bootstrap: { members } } : { join: { seeds: members } }),
  storage: fileStorage({ directory: `${folder}/${id}` }),
  transport: tcpTransport({ listen: address }),
  stateMachine: seats,
  forwardProposals: true,
  snapshots: scalingSnapshotPolicy(),
});
const seen = { written: 0, failures: [], taken: 0, installed: 0, blocked: 0 };
node.on('snapshot-taken', () => (seen.taken += 1));
node.on('snapshot-installed', () => (seen.installed += 1));
node.on('snapshot-blocked', () => (seen.blocked += 1));

/** An entry has a key of 20 bytes and a value of 80. */
const sell = () => {
  const n = seen.written++;
  return node
    .propose({ seat: `${id}/${n}`.padEnd(20), to: String(n).padEnd(80, 'x') })
    .catch((error) => seen.failures.push(error.message));
};
const callers = (count, goesOn, pauseMs) =>
  Promise.all(
    Array.from({ length: count }, async () => {
      while (goesOn()) await sell().then(() => pauseMs && sleep(pauseMs));
    }),
  );
let isLoaded = true;
let load;
const calls = {
  ready: () => node.ready({ timeoutMs: 120_000 }),
  fill: (count) => callers(128, () => seen.written < count, 0),
  startLoad() {
    load = callers(16, () => isLoaded, 10);
  },
  stopLoad() {
    isLoaded = false;
    return load;
  },
  snapshot: () => node.snapshot(),
  add: (member) => node.changeMembership({ add: [member] }, { timeoutMs: 120_000 }),
  async report() {
    await node.read('');
    const { term, role } = node.status();
    return { ...seen, term, role, size: seats.sold.size };
  },
};
process.on('disconnect', () => process.exit());
process.on('message', async ([name, argument]) => process.send({ value: await calls[name](argument) }));
process.send({});
