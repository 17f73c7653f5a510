import { join } from 'node:path';
import { expect, it } from 'vitest';
import { builtRelease, noHistory, previousRelease } from '../../tools/releases.ts';
import { eventually, KvCluster } from '../examples/kv-cluster.ts';
import { KvWriter } from '../examples/kv-writer.ts';
import { seeded } from '../raft/seeded.ts';
import { SEED as seed } from '../seed.mjs';
import { temporaryFolder } from '../support/folders.ts';

const ROUNDS = Number(process.env.KONTIKI_UPGRADES ?? 5);
const CLIENTS = 8;

it.each(['files', 'level'] as const)(
  `${ROUNDS} rolling downgrades to ${previousRelease} and upgrades back, under load, lose no acknowledged write: %s`,
  async (backend) => {
    const release = await builtRelease(previousRelease);
    if (release === null) throw new Error(noHistory);
    const released = join(release, 'dist', 'examples', 'kv', 'server.js');
    const { integer } = seeded(seed);
    const directory = temporaryFolder();
    const cluster = await KvCluster.start(directory, backend, ['--snapshot-entries', '500']);
    const writers = Array.from({ length: CLIENTS }, (_, at) => new KvWriter(cluster, `client-${at}-`));
    const acknowledged = (): number => writers.reduce((sum, writer) => sum + writer.acknowledged.size, 0);
    const waitForWrites = async (phase: string): Promise<void> => {
      const before = acknowledged();
      await eventually(`writes are acknowledged ${phase}`, 30_000, async () =>
        acknowledged() > before + 100 ? true : null,
      );
    };
    try {
      await cluster.leader();
      const writing = Promise.all(writers.map((writer) => writer.run()));
      await waitForWrites('at the start');
      for (let round = 0; round < ROUNDS; round += 1) {
        for (const server of [released, undefined]) {
          const release = server === undefined ? 'this build' : previousRelease;
          for (const { id } of cluster.members) {
            // Stop the replica gracefully or kill it, at random.
            await cluster.kill(id, integer(0, 2) === 0 ? 'SIGTERM' : 'SIGKILL');
            await waitForWrites(`without ${id}`);
            cluster.spawn(id, server);
            await eventually(`${id} has restarted`, 30_000, () => cluster.get(id, '/status'));
            await waitForWrites(`with ${id} running ${release}`);
          }
        }
      }
      for (const writer of writers) writer.stop();
      await writing;
      for (const [id, values] of await cluster.agreedValues()) {
        const lost = writers.flatMap((writer) =>
          [...writer.acknowledged].filter(([key, value]) => values[key] !== value),
        );
        expect(lost, `acknowledged writes lost on ${id}`).toEqual([]);
      }
      const refused = cluster.output.filter((text) => /transport: (refused|bad frame)/.test(text));
      expect(refused, 'connections or frames that one release refused from the other').toEqual([]);
      const gap = Math.max(...writers.map((writer) => writer.longestGapMs));
      console.log(
        `${backend}, seed ${seed}: ${acknowledged()} writes acknowledged through ${6 * ROUNDS} release changes, ` +
          `longest gap ${Math.round(gap)} ms`,
      );
    } finally {
      await cluster.stop();
    }
  },
);
