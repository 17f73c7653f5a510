// One member of row-export.campaign.ts. It answers each message of its parent with its term and its number of transfers.
import { defineStateMachine, RaftNode, table } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';

const { id, address, members, directory, rows } = JSON.parse(process.argv[2]);
const BATCH = 500;
const CALLERS = 8;

const bank = defineStateMachine({
  replicate: 'writes',
  tables: { accounts: table((account) => account.id) },
  commands: {
    open(db, from) {
      for (let id = from; id < from + BATCH; id += 1)
        db.accounts.put({ id, email: `user${id}@example.org`, since: new Date(id), balance: 0 });
    },
    transfer(db) {
      const amount = Math.ceil(Math.random() * 1000);
      for (const change of [amount, -amount]) {
        const account = db.accounts.get(Math.floor(Math.random() * rows));
        db.accounts.put({ ...account, balance: account.balance + change });
      }
    },
  },
  queries: {},
});
const node = await RaftNode.open({
  id,
  bootstrap: { members },
  storage: fileStorage({ directory }),
  transport: tcpTransport({ listen: address }),
  stateMachine: bank.create(),
  forwardProposals: true,
  serveAdmin: { insecure: true },
});
const api = bank.bind(node);
let transfers = 0;

async function keepTransferring() {
  for (; ; transfers += 1) await api.transfer();
}

await node.ready({ timeoutMs: 60_000 });
process.on('disconnect', () => process.exit());
process.on('message', async (step) => {
  if (step === 'fill') for (let from = 0; from < rows; from += BATCH) await api.open(from);
  if (step === 'load') for (let caller = 0; caller < CALLERS; caller += 1) void keepTransferring();
  process.send({ term: node.status().term, transfers });
});
