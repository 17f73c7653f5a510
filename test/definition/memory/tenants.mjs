// Runs one step in the life of a host with eight tenants, whose rows together take half of a heap of 128 MiB.
// Usage: node tenants.mjs DIRECTORY REPLICATE STEP
import { defineStateMachine, RaftHost, table } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';

const [directory, replicate, step] = process.argv.slice(2);
const PATIENT = { timeoutMs: 120_000 };
const members = [{ id: 'a', address: 'a' }];

function tenant(name) {
  async function migrate(db) {
    if (step === 'hang' && name === 't0') await new Promise(() => {});
    for await (const note of db.notes) db.notes.put({ ...note, rank: 0 });
  }
  return defineStateMachine({
    replicate,
    tables: { notes: table((note) => note.id) },
    commands: {
      add(db, from) {
        for (let id = from; id < from + 20; id += 1) db.notes.put({ id, text: 'x'.repeat(5000) });
      },
    },
    queries: { ranked: (db) => db.notes.get(0).rank === 0 },
    versions: step === 'fill' ? {} : { 2: { migrate } },
  });
}

const host = await RaftHost.open({
  id: 'a',
  storage: fileStorage({ directory }),
  transport: memoryNetwork().transport('a'),
  groups: (name) => ({ stateMachine: tenant(name).create(), snapshots: { due: () => false } }),
  initialGroups: Array.from({ length: 8 }, (_, at) => ({ name: `t${at}`, members })),
});
const nodes = [...host.nodes.values()];
await Promise.all(nodes.map((node) => node.ready(PATIENT)));

if (step === 'fill') {
  for (const node of nodes) {
    for (let from = 0; from < 1600; from += 20) await tenant().bind(node).add(from, PATIENT);
    await node.snapshot();
  }
} else {
  if (step === 'hang') {
    const hanging = host.nodes.get('t0');
    nodes.splice(nodes.indexOf(hanging), 1);
    await new Promise((onTrial) => hanging.activateVersion(2, { ...PATIENT, onTrial }).catch(() => {}));
  }
  if (step !== 'restart') await Promise.all(nodes.map((node) => node.activateVersion(2, PATIENT)));
  const ranked = await Promise.all(nodes.map((node) => tenant().bind(node).ranked(undefined, PATIENT)));
  console.log(ranked.filter(Boolean).length);
}
await host.close();
