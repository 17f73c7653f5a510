import { connect, connectAdmin } from 'kontiki/client';
import { Coordinator } from 'kontiki/coordination';
import { describe, expect, it, onTestFinished } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { eventually } from '../../support/waiting.ts';
import { realCluster } from './real-cluster.ts';

const SMALL = { heapMiB: 128 };
const TOO_LARGE = { name: 'ReadFailed', reason: 'too-large' };
const call = (name: string, input: unknown = null) => msgpackCodec().encode([1, name, input]);

/** The tracks take 16 MB as they are stored, and 184 MB once they are decoded. */
async function withTracks(specs) {
  const cluster = await realCluster(specs);
  const machine = cluster.rawClient('machine');
  for (let from = 0; from < 25_000; from += 1000) await machine.propose(call('addTracks', from));
  return { ...cluster, machine };
}

describe('members with heaps of 128 MiB', { timeout: 300_000 }, () => {
  it('refuse to list a table that does not fit, in a query, a watch and a timer, and scan it', async () => {
    const { machine, endpoints, expectAllToRun } = await withTracks([SMALL, SMALL, SMALL]);
    await expect(machine.read(call('tracks', {}))).rejects.toMatchObject(TOO_LARGE);
    await expect(machine.watch(call('tracks', {}))).rejects.toMatchObject(TOO_LARGE);
    // These take 16% of the heap.
    expect((await machine.read(call('tracks', { limit: 2900 })))[1]).toHaveLength(2900);
    expect(await machine.read(call('points'))).toEqual([1, 2_500_000]);

    await machine.propose(call('listLater'));
    const admin = connectAdmin({ members: endpoints, group: 'machine' });
    onTestFinished(() => admin.close());
    for (const [at, leader] of ['n2', 'n3'].entries()) {
      await eventually(async () => {
        const { members } = await admin.status();
        return members[0].status?.definition.failingTimers?.example.attempts > at;
      });
      await admin.transferLeadership(leader);
    }
    expectAllToRun();
  });

  it("refuse a SELECT whose rows would fill the heap of the application's thread", async () => {
    const { readFrom, expectAllToRun } = await realCluster([SMALL]);
    await readFrom(0, { sql: 'CREATE TABLE users (id INTEGER PRIMARY KEY)' });
    await readFrom(0, { sql: insertUsers(900_000) });
    expect(await readFrom(0, { sql: 'SELECT id FROM users' })).toMatchObject({
      message: expect.stringMatching(/^SQLITE_TOOBIG: .*requestWeightMax/),
    });
    // These take 16% of the heap.
    expect(await readFrom(0, { sql: 'SELECT id FROM users LIMIT 100000' })).toBe(100_000);
    expectAllToRun();
  });

  it('answer concurrent SELECTs that would not fit together, and refuse them as the batch of a transaction', async () => {
    const { readFrom, expectAllToRun } = await realCluster([SMALL]);
    await readFrom(0, { sql: 'CREATE TABLE users (id INTEGER PRIMARY KEY)' });
    await readFrom(0, { sql: insertUsers(80_000) });
    const batch = Array(24).fill('SELECT id FROM users');
    expect(await readFrom(0, { together: batch.map((sql) => ({ sql })) })).toEqual(batch.map(() => 80_000));
    expect(await readFrom(0, { batch })).toMatchObject({
      message: expect.stringMatching(/^SQLITE_TOOBIG: .*requestWeightMax/),
    });
    expectAllToRun();
  });

  it("refuse a list of keys whose values would fill the heap of the application's thread", async () => {
    const { endpoints, readFrom, expectAllToRun } = await realCluster([SMALL]);
    const client = connect({ members: endpoints, requestTimeoutMs: 120_000 });
    const coordinator = new Coordinator(client);
    onTestFinished(() => coordinator.close().then(() => client.close()));
    // Each value has 30 kB, and decodes to 720 kB.
    for (let at = 100; at < 400; at += 1) await coordinator.kv.put(`${at}`, Array(10_000).fill([1, 2]));
    expect(await readFrom(0, { list: {} })).toMatchObject(TOO_LARGE);
    expect(await readFrom(0, { list: { to: '128' } })).toBe(28);
    expectAllToRun();
  });
});

function insertUsers(count: number): string {
  return `WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < ${count}) INSERT INTO users SELECT i FROM s`;
}
