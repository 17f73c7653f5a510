// One member of large-table.campaign.ts. It answers each message of its parent with its term, and its calls since the last one.
import { setTimeout as sleep } from 'node:timers/promises';
import { cell, defineStateMachine, RaftNode, table } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';

const { id, address, members, directory, version } = JSON.parse(process.argv[2]);
const CALLERS = 4;
const PAUSE_MS = 20;

const tickets = table((ticket) => ticket.id, { owner: (ticket) => ticket.owner });
const migrate = (db, { timers }) => {
  db.backfill.set({ cursor: null });
  timers.set('convert', 'tickets', new Date(0));
};
const desk = defineStateMachine({
  replicate: 'writes',
  tables: { tickets, sample: tickets, interrupted: tickets, visits: cell(0), backfill: cell(null) },
  commands: {
    visit: (db) => db.visits.set(db.visits.get() + 1),
    forget(db, owner) {
      for (const ticket of db.tickets.list({ index: 'owner', prefix: [owner] })) db.tickets.delete(ticket.id);
    },
    remove: (db, ticket) => db.tickets.delete(ticket),
  },
  timers: {
    convert(db, name, { timers }) {
      const { rows, cursor } = db.tickets.page({ limit: 200, cursor: db.backfill.get()?.cursor });
      for (const ticket of rows) db.tickets.put({ ...ticket, state: ticket.state ?? 'open' });
      db.backfill.set(cursor === null ? null : { cursor });
      if (cursor !== null) timers.set('convert', name, 0);
    },
  },
  queries: { ticket: (db, ticket) => db.tickets.get(ticket), backfill: (db) => db.backfill.get() },
  versions: version === 2 ? { 2: { migrate } } : {},
});
const node = await RaftNode.open({
  id,
  bootstrap: { members },
  storage: fileStorage({ directory }),
  transport: tcpTransport({ listen: address }),
  stateMachine: desk.create(),
  forwardProposals: true,
  serveAdmin: { insecure: true },
});
// These events explain an election.
for (const name of ['role-changed', 'leadership-transfer-begun', 'clock-anomaly', 'stalled'])
  node.on(name, (event) => console.log(id, name, JSON.stringify(event)));
const api = desk.bind(node);
let tally = { calls: 0, longestMs: 0, failures: [] };

async function keepCalling() {
  for (let count = 0; ; count += 1) {
    const beganAt = performance.now();
    await (count % 2 === 0 ? api.visit() : api.ticket(count)).catch((error) =>
      tally.failures.push(String(error)),
    );
    tally.calls += 1;
    tally.longestMs = Math.max(tally.longestMs, performance.now() - beganAt);
    await sleep(PAUSE_MS);
  }
}

await node.ready({ timeoutMs: 60_000 });
process.on('disconnect', () => process.exit());
process.on('message', async ([step, input]) => {
  if (step === 'load') for (let caller = 0; caller < CALLERS; caller += 1) void keepCalling();
  const result = await api[step]?.(input);
  process.send({ term: node.status().term, result, ...tally });
  if (step === 'report') tally = { calls: 0, longestMs: 0, failures: [] };
});
