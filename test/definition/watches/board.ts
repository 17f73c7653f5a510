import { CommandRefused, cell, defineStateMachine, table } from 'kontiki';
import { z } from 'zod';
import { connect } from '../../../src/client/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

/** Returns a definition of notes, and the list to which each run of a query adds its name. */
export function defineBoard(replicate: 'commands' | 'writes' = 'writes') {
  const runs: string[] = [];
  const queries = {
    note: (db, id) => db.notes.get(id) ?? null,
    ownedBy: (db, owner) => db.notes.list({ index: 'owner', prefix: [owner] }).map(({ id }) => id),
    title: (db) => db.title.get(),
    checked: (db, id) => db.notes.get(id) ?? null,
    required(db, id) {
      if (!db.notes.get(id)) throw new CommandRefused('no such note', { id });
      return id;
    },
    fragile: (db) => (db.title.get() === 'break' ? db.missing.get() : db.title.get()),
    padded: (db, [, length]) => db.title.get().padEnd(length),
    many: (db, count) =>
      Array.from({ length: count }, (_, at) => db.notes.get(2 * at)).filter(Boolean).length,
  };
  const counted = Object.entries(queries).map(([name, query]) => [
    name,
    (db, input) => {
      runs.push(name);
      return query(db, input);
    },
  ]);
  const board = defineStateMachine({
    replicate,
    tables: { notes: table((note) => note.id, { owner: (note) => note.owner ?? '' }), title: cell('') },
    inputs: { checked: z.int() },
    commands: {
      put: (db, note) => void db.notes.put(note),
      remove: (db, id) => void db.notes.delete(id),
      rename: (db, title) => void db.title.set(title),
      renameAndRefuse(db, title) {
        db.title.set(title);
        throw new CommandRefused('never');
      },
    },
    queries: Object.fromEntries(counted),
  });
  return { board, runs };
}

/** Collects the values of a watch, and the error that ends it. */
export class Viewer {
  readonly values: unknown[] = [];
  error = null;
  isDone = false;

  constructor(watch: AsyncIterable<unknown>) {
    void this.#view(watch);
  }

  async #view(watch): Promise<void> {
    try {
      for await (const value of watch) this.values.push(value);
    } catch (error) {
      this.error = error;
    }
    this.isDone = true;
  }
}

/** Runs a script on three replicas of the board. `desk` is bound to `target`, and `writer` to the first leader. */
export function withBoard(
  { on = 'client', replicate, prepare = () => {}, ...options },
  script,
): Promise<void> {
  const { board, runs } = defineBoard(replicate);
  const cluster = new VirtualCluster(() => board.create());
  cluster.options = { forwardProposals: true, serveClients: true, ...options };
  prepare(cluster);
  return cluster.play(async () => {
    await cluster.startAll();
    const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
    const target = on === 'client' ? client : cluster[on];
    const total = (metric: string): number =>
      cluster.nodes.reduce((sum, node) => sum + node.metrics()[metric], 0);
    const calm = () => cluster.sleep(500);
    const [desk, writer] = [board.bind(target), board.bind(cluster.leader)];
    await script({ cluster, board, runs, client, target, desk, writer, total, calm });
    await client.close();
    await cluster.close();
  });
}
