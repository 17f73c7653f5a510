import assert from 'node:assert/strict';
import { cell, defineStateMachine } from 'kontiki';
import { parseScenario, simulate } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { counter } from './machines.ts';

const LOCAL = { consistency: 'local' } as const;
const READS = 12;

/** Returns the answers to enough reads that every member is drawn. */
function readMany(client, options = {}) {
  return Promise.all(Array.from({ length: READS }, () => client.read(undefined, { ...LOCAL, ...options })));
}

async function followerOf(cluster) {
  const leader = await cluster.leader();
  return cluster.nodes.find((node) => node !== leader);
}

describe("a client's local read", () => {
  it("can miss another client's write, and the failure names the follower", async () => {
    const run = simulate({ ...counter, runs: 5 }, async (cluster) => {
      await cluster.client().propose(1);
      assert.equal(await cluster.client().read(undefined, LOCAL), 1);
    });
    await expect(run).rejects.toThrow(/consistency: 'local' }\) -> 0, from the follower n\d/);
  });

  it('is the only kind of read that can be stale', () =>
    simulate(counter, async (cluster) => {
      const [writer, reader] = [cluster.client(), cluster.client()];
      for (let total = 1; total <= READS; total += 1) {
        await writer.propose(1);
        assert.equal(await reader.read(), total);
      }
    }));

  it("reflects the client's own writes and earlier reads under faults", async () => {
    let stale = 0;
    await simulate(
      { ...counter, runs: 3, faults: ['crash', 'partition', 'pause', 'wipe'] },
      async (cluster) => {
        const [own, other] = [cluster.client(), cluster.client()];
        let seen = 0;
        for (let round = 0; round < 60; round += 1) {
          if (round % 3 === 0) seen = await own.propose(1);
          const total = await other.propose(1);
          const read = await own.read(undefined, LOCAL);
          assert(read >= seen, `read ${read} after ${seen}`);
          seen = read;
          stale += Number(read < total);
          await cluster.sleep(150);
        }
      },
    );
    expect(stale).toBeGreaterThan(30);
  });

  it('stays stale on a follower that is cut off, which refuses a bound on staleness', () =>
    simulate(counter, async (cluster) => {
      (await followerOf(cluster)).cutOff();
      await cluster.client().propose(1);
      await cluster.sleep(3000);
      assert.deepEqual(new Set(await readMany(cluster.client())), new Set([0, 1]));
      await assert.rejects(readMany(cluster.client(), { maxStalenessMs: 1000 }), { name: 'TooStale' });
    }));

  it.each(['crash', 'pause'])('does not wait for a follower after its %s', (fault) =>
    simulate(counter, async (cluster) => {
      cluster.inject({ [fault]: (await followerOf(cluster)).id });
      const beganAt = Date.now();
      await readMany(cluster.client());
      assert(Date.now() - beganAt < 100);
    }),
  );

  it.each([
    ['crash', undefined],
    ['pause', undefined],
    ['pause', 100],
  ])('is answered by the leader after a %s during the read, with a timeout of %s', (fault, timeoutMs) =>
    simulate(counter, async (cluster) => {
      const { id } = await followerOf(cluster);
      const beganAt = Date.now();
      const answers = readMany(cluster.client(), { timeoutMs });
      cluster.inject({ [fault]: id });
      assert.deepEqual(await answers, Array(READS).fill(0));
      assert(Date.now() - beganAt >= 50, 'no read went to that follower');
    }),
  );

  it('fails as other calls do if its client is cut off or closed, or its options are invalid', () =>
    simulate(counter, async (cluster) => {
      const client = cluster.client();
      const namesOf = async (options) => {
        const reads = Array.from({ length: READS }, () => client.read(undefined, { ...LOCAL, ...options }));
        return new Set((await Promise.allSettled(reads)).map(({ reason }) => reason?.reason ?? reason?.name));
      };
      assert.deepEqual(await namesOf({ timeoutMs: Number.NaN }), new Set(['RangeError']));
      client.cutOff();
      assert.deepEqual(await namesOf({ timeoutMs: 3000 }), new Set(['timed-out']));
      const pending = namesOf({});
      await client.close();
      assert.deepEqual([await pending, await namesOf({})], [new Set(['closed']), new Set(['closed'])]);
    }));

  it('reaches a follower over simulated TCP', async () => {
    const scenario = parseScenario({ file: 'tcp.yaml', text: 'duration: 1s\nnetwork: {tcp: {}}' });
    await simulate({ ...counter, scenario }, async (cluster) => {
      (await followerOf(cluster)).cutOff();
      await cluster.client().propose(1);
      assert((await readMany(cluster.client())).includes(0));
    });
  });

  it('goes to no follower that lacks the code of the leader', () => {
    const withQueries = (queries) =>
      defineStateMachine({ replicate: 'writes', tables: { total: cell(0) }, commands: {}, queries });
    const [previous, stateMachine] = [withQueries({}), withQueries({ total: (db) => db.total.get() })];
    return simulate({ previous, stateMachine, seed: 1, runs: 5 }, async (cluster) => {
      cluster.inject({ upgrade: { on: 'n1', do: 'deploy', version: 2 } });
      await cluster.sleep(3000);
      if ((await cluster.leader()).id !== 'n1') cluster.inject({ 'transfer-leadership': 'n1' });
      await cluster.sleep(1000);
      const { total } = stateMachine.bind(cluster.client());
      // Until a new client has reached the leader, it sends its reads to the first member that answers.
      await cluster.sleep(100);
      for (let count = 0; count < READS; count += 1) assert.equal(await total(undefined, LOCAL), 0);
    });
  });
});
