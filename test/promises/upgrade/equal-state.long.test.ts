import { expect, it } from 'vitest';
import type { SnapshotStorage } from '../../../src/storage/contract.ts';
import { wrapInstance } from '../../node/wrap-instance.ts';
import type { VirtualCluster } from '../../support/virtual-cluster.ts';
import { current, type Library, loadPrevious } from '../libraries.ts';
import { deploy, expectAgreement, lead, members, play } from './virtual-members.ts';

// Both builds must expire idempotency records and encode results alike. With `replicate: 'commands'`, each member decides for
// itself which records expire. With `replicate: 'writes'`, the leader decides that, and the results stay encoded.

type Mode = 'writes' | 'commands';
type Caller = { note(id: number, options: { idempotencyKey: string }): Promise<unknown> };
type Note = { readonly id: number; readonly turn: number };

/** Calls with different lifetimes make the times of the records arrive out of order. */
const LIFETIMES_MS = [40, 700, 3000, 20_000];
const RESULTS = [
  undefined,
  null,
  [true, -0, 0.5, -129, 2 ** 40, Number.POSITIVE_INFINITY, Number.NaN],
  [5n, 2n ** 63n, 2n ** 70n],
  { b: 'é€😀', a: '\ufeffmark', 7: {} },
  [new Date(1e12), new Date(1e12 + 1)],
  new Date(-1),
  Buffer.alloc(300, 0xfe),
  new Uint8Array(3),
  'x'.repeat(70_000),
  Array.from({ length: 40 }, (_, at) => at),
];

function desk(kontiki: Library, replicate: Mode, idempotencyMs = 1000) {
  return kontiki.defineStateMachine({
    replicate,
    idempotencyMs,
    tables: { notes: kontiki.table((note: Note) => note.id, { turn: (note) => note.turn }) },
    events: { noted: kontiki.stream() },
    commands: {
      note(db, id: number, { emit }) {
        const { turn } = db.notes.put({ id, turn: (db.notes.get(id)?.turn ?? 0) + 1 });
        if (id % 7 === 0) throw new kontiki.CommandRefused('taken', { id });
        if (id % 3 === 0) emit('noted', id);
        return id % 2 === 0 ? turn : RESULTS[id % RESULTS.length];
      },
    },
    queries: {},
  });
}

/** Gives a member a storage that notes the SHA-256 of each snapshot. The snapshot includes the results in the sessions. */
function noteSnapshots(
  cluster: VirtualCluster,
  id: string,
  kontiki: Library,
  written: Map<string, string>,
): void {
  const storage = kontiki.memoryStorage();
  const snapshots = (inner: SnapshotStorage): Partial<SnapshotStorage> => ({
    async write(...args) {
      const meta = await inner.write(...args);
      written.set(id, `${meta.index} ${meta.digest}`);
      return meta;
    },
  });
  cluster.storages.set(id, {
    ...storage,
    open: async (request) => wrapInstance(await storage.open(request), { snapshots }),
  });
}

/**
 * Keys recur, so some calls are retries, and some replace a record that has expired but is not deleted yet. A small round
 * deletes only some of the records with one time, so its snapshot shows their order.
 */
function callRound(callers: readonly Caller[], round: number): Promise<unknown> {
  const calls = Array.from({ length: round % 2 === 0 ? 100 : 3 }, (_, at) => {
    const id = (7919 * (100 * round + at)) % 450;
    const caller = callers[(at + round) % callers.length] ?? expect.unreachable();
    const call = caller.note(id, { idempotencyKey: `${'é'.repeat(id % 2)}${id}` });
    return id % 7 === 0 ? expect(call).rejects.toMatchObject({ details: { id } }) : call;
  });
  return Promise.all(calls);
}

/** Runs the member `a`, which leads, with one build, and the others with another. Compares their snapshots after each round of calls. */
function runMixed(leading: Library, following: Library, replicate: Mode): Promise<void> {
  return play([leading, following], async (cluster) => {
    const written = new Map<string, string>();
    const buildOf = (id: string) => (id === 'a' ? leading : following);
    const start = (id: string) => deploy(cluster, id, buildOf(id), desk(buildOf(id), replicate));
    for (const { id } of members) noteSnapshots(cluster, id, buildOf(id), written);
    await Promise.all(members.map(({ id }) => start(id)));
    await lead(cluster, 'a');
    const client = current.connect({ members, platform: cluster.clientPlatform });
    const callers = LIFETIMES_MS.map((ms) => desk(current, replicate, ms).bind(client));

    for (let round = 0; round < 24; round += 1) {
      await callRound(callers, round);
      await cluster.settle();
      await Promise.all(cluster.nodes.map((node) => node.snapshot()));
      expect(written.get('a')).toMatch(`${cluster.leader.status().appliedIndex} `);
      expect([written.get('b'), written.get('c')]).toEqual([written.get('a'), written.get('a')]);
      if (round % 8 === 3) {
        // The member restores its records in the order of their keys.
        await start(round === 11 ? 'a' : 'b');
        await lead(cluster, 'a');
      }
      await cluster.sleep(round % 5 === 4 ? 2500 : 60);
    }
    await expectAgreement(cluster);
    await client.close();
    await cluster.close();
  });
}

it.for(['writes', 'commands'] as const)(
  "with `replicate: '%s'`, members of both builds apply one log to equal digests and snapshots",
  async (replicate, context) => {
    const release = await loadPrevious(context);
    await runMixed(current, release, replicate);
    await runMixed(release, current, replicate);
  },
);
