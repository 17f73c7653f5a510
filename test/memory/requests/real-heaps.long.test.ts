import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { previousRelease } from '../../../tools/releases.ts';
import { extreme, ordinary } from '../../common/codec/shapes.mjs';
import { releaseFolder } from '../../promises/libraries.ts';
import { runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { realCluster } from './real-cluster.ts';

const TIMEOUT = { timeout: 300_000 };
const encode = msgpackCodec().encode;
/** Puts an encoded input into a definition's call. */
const call = (name: string, input: Uint8Array) =>
  Buffer.concat([encode([1, name, 0]).subarray(0, -1), input]);
const failureOf = (outcome: Promise<unknown>) =>
  outcome.then(
    () => 'succeeds',
    (error) =>
      error.name === 'Error'
        ? Promise.reject(error)
        : `${error.name} ${error.reason ?? error.details?.reason}`,
  );

describe('a member with a heap of 256 MiB', TIMEOUT, () => {
  it('refuses the shapes that expand most, as commands, queries and watches of every group', async () => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const groups = ['machine', 'sql', 'default'].map(cluster.rawClient);
    const inputs = [
      ordinary.pairs(4e6),
      ordinary['empty buffers'](2e6),
      extreme['objects with two high indexes'](10_000),
      extreme['objects with numbers as keys'](10_000),
      extreme['errors without parts'](500_000),
      extreme['deep arrays'](3e6),
    ];
    for (const input of inputs.map((one) => call('count', one))) {
      for (const client of groups) {
        expect(await failureOf(client.propose(input))).toBe('ProposalDropped too-large');
        expect(await failureOf(client.read(input))).toBe('ReadFailed too-large');
      }
      expect(await failureOf(groups[0].watch(input))).toBe('ReadFailed too-large');
    }
    const [machine] = groups;
    await expect(machine.propose(call('count', ordinary.pairs(6e6)))).rejects.toThrow(
      'more than commandBytesMax',
    );
    // The array would be built before its end is missed.
    expect(await failureOf(machine.read(ordinary.pairs(4e6).subarray(0, -1)))).toBe('ReadFailed too-large');
    expect(await machine.read(call('calls', encode(null)))).toEqual([1, 0]);
    cluster.expectAllToRun();
  });

  it('takes a large text, large bytes, a full batch of an import, and calls that leave most of the heap as garbage', async () => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const machine = cluster.rawClient('machine');
    for (const input of ['x'.repeat(16e6), '語'.repeat(5e6), Buffer.alloc(16e6)]) {
      expect(await machine.propose(call('count', encode(input)))).toBe(input.length);
      expect(await machine.read(call('size', encode(input)))).toEqual([1, input.length]);
    }
    expect(await machine.propose(call('count', ordinary['small numbers'](15e6)))).toBe(15e6);
    for (let round = 0; round < 2; round += 1) {
      expect(await machine.propose(call('count', ordinary.pairs(2.8e6)))).toBe(2.8e6);
      expect(await machine.read(call('size', ordinary.pairs(2.8e6)))).toEqual([1, 2.8e6]);
    }
    expect(await failureOf(machine.watch(call('size', ordinary.pairs(2.8e6))))).toBe('succeeds');

    const file = join(temporaryFolder(), 'rows.jsonl');
    const points = Array(100).fill([1, 2]);
    writeFileSync(file, Array.from({ length: 5000 }, (_, id) => JSON.stringify({ id, points })).join('\n'));
    const imported = await runCli(['rows', 'import', 'rows', file, '--endpoints', cluster.endpoints.join()]);
    expect(imported.code, imported.err).toBe(0);
    cluster.expectAllToRun();
  });

  it('refuses a row of a large input without copying it', async () => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const stored = cluster.rawClient('machine').propose(call('store', ordinary.pairs(1.8e6)));
    await expect(stored).rejects.toThrow('cannot store more than 1048576 bytes in one row');
    cluster.expectAllToRun();
  });

  it.for(['writes', 'commands'])(
    "survives an input that fits once, but not as a stored row, with '%s'",
    async (replicate) => {
      const cluster = await realCluster([{ heapMiB: 256 }], replicate);
      const machine = cluster.rawClient('machine');
      const store = (count: number) =>
        failureOf(machine.propose(call('store', ordinary['counts by status code'](count))));
      expect([await store(10_000), await store(10_001)]).toEqual(['succeeds', 'succeeds']);
      expect(await store(30_000)).toBe(
        replicate === 'writes' ? 'CommandRefused handler-failed' : 'ProposalDropped too-large',
      );
      cluster.expectAllToRun();
    },
  );

  it('refuses a short line of an import that decodes to more than its heap', async () => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const file = join(temporaryFolder(), 'rows.jsonl');
    writeFileSync(
      file,
      `{"id":0}\n${JSON.stringify({ id: 1, input: Array(10_000).fill({ 1023: 1, 2500: 1 }) })}\n`,
    );
    for (const options of [[], ['--dry-run']]) {
      const { code, err } = await runCli([
        'rows',
        'import',
        'rows',
        file,
        '--endpoints',
        cluster.endpoints.join(),
        ...options,
      ]);
      expect([code, err]).toEqual([1, expect.stringContaining("of a member's heap")]);
    }
    cluster.expectAllToRun();
  });

  it('refuses SQL statements whose results would not fit beside them', async () => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const sql = cluster.rawClient('sql');
    const statements = Array(1.2e6).fill(['', null]);
    expect(await failureOf(sql.read(encode(['read', null, statements, 'each'])))).toBe(
      'ReadFailed too-large',
    );
    expect(await failureOf(sql.propose(encode(['write', null, statements])))).toBe(
      'ProposalDropped too-large',
    );
    expect(
      await sql.propose(encode(['write', null, Array(50_000).fill(['SELECT 1 WHERE 0', []])])),
    ).toHaveLength(50_000);
    cluster.expectAllToRun();
  });

  it('takes concurrent calls that fit only one at a time', async () => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const machine = cluster.rawClient('machine');
    const [query, command] = ['size', 'count'].map((name) => call(name, ordinary.pairs(1.8e6)));
    const calls = [
      machine.read(query),
      machine.propose(command),
      machine.read(query),
      machine.propose(command),
    ];
    expect(await Promise.all(calls.map(failureOf))).toEqual(Array(4).fill('succeeds'));
    cluster.expectAllToRun();
  });

  // Each of these has under 4 KiB, and decodes to 4 MiB.
  const values = extreme['objects with two high indexes'](140);
  const statement = (kind: string) =>
    Buffer.concat([encode([kind, null, [['SELECT 1', 0]]]).subarray(0, -1), values]);
  it.for([
    ['queries of a definition', 'machine', 'read', call('size', values)],
    ['commands of a definition', 'machine', 'propose', call('count', values)],
    ['SQL queries', 'sql', 'read', statement('read')],
    ['SQL commands', 'sql', 'propose', statement('write')],
  ] as const)('survives a burst of small %s that do not fit together', async ([, group, method, request]) => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const client = cluster.rawClient(group);
    const outcomes = await Promise.all(Array.from({ length: 200 }, () => failureOf(client[method](request))));
    expect(outcomes.filter((one) => /Unknown|timed-out|too-large/.test(one))).toEqual([]);
    cluster.expectAllToRun();
  });

  it('reports a shortage while its state leaves no room, and takes the call once that is deleted', async () => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const [machine, keys] = ['machine', 'default'].map(cluster.rawClient);
    const text = 'x'.repeat(1e6);
    for (let id = 0; id < 70; id += 1) await keys.propose(encode(['put', `k${id}`, text, 0]));
    const query = call('size', ordinary.pairs(2.4e6));
    expect(await failureOf(machine.read(query))).toBe('Overloaded short-of-memory');
    expect(await failureOf(machine.propose(call('count', ordinary.pairs(2.4e6))))).toBe(
      'Overloaded short-of-memory',
    );
    for (let id = 0; id < 70; id += 1) await keys.propose(encode(['put', `k${id}`, '', 0]));
    await expect
      .poll(() => failureOf(machine.read(query)), { timeout: 60_000, interval: 500 })
      .toBe('succeeds');
    cluster.expectAllToRun();
  });
});

it(
  'a member with a heap of 2 GiB takes what ends a smaller one, and refuses what would end itself',
  TIMEOUT,
  async () => {
    const cluster = await realCluster([{ heapMiB: 2048 }]);
    const machine = cluster.rawClient('machine');
    expect(await machine.propose(call('count', ordinary.pairs(4e6)))).toBe(4e6);
    expect(await machine.read(call('size', extreme['objects with one high index'](120_000)))).toEqual([
      1, 120_000,
    ]);
    for (const input of [
      extreme['objects with two high indexes'](80_000),
      extreme['errors without parts'](4e6),
    ]) {
      expect(await failureOf(machine.propose(call('count', input)))).toBe('ProposalDropped too-large');
      expect(await failureOf(machine.read(call('size', input)))).toBe('ReadFailed too-large');
    }
    cluster.expectAllToRun();
  },
);

describe('with unequal heaps', TIMEOUT, () => {
  // This shape is quick to decode, so that no member misses a heartbeat.
  const large = call('count', extreme['objects with one high index'](25_000));

  it('a large leader refuses a command that its small followers would have to decode', async () => {
    const cluster = await realCluster([{ heapMiB: 2048 }, { heapMiB: 256 }, { heapMiB: 256 }], 'commands');
    for (const group of ['machine', 'default'])
      await expect(cluster.rawClient(group).propose(large)).rejects.toMatchObject({
        reason: 'too-large',
        message: expect.stringMatching(/heap of n[23], which has 256 MiB/),
      });
    // Every member may store and copy these objects, so their empty room of 12 kB each counts four times.
    expect(await cluster.callFrom(1, 4000)).toBe(4000);
    cluster.expectAllToRun();
  });

  it.for(['this release', 'the previous release'])(
    'a small leader refuses only that call of a large follower of %s',
    async (release, context) => {
      const project = release === 'this release' ? undefined : await releaseFolder(previousRelease, context);
      const cluster = await realCluster([
        { heapMiB: 256 },
        { heapMiB: 2048, project },
        { heapMiB: 256, project },
      ]);
      const outcomes = await Promise.all([1, 25_000, 2].map((count) => cluster.callFrom(1, count)));
      expect(outcomes).toMatchObject([
        1,
        {
          name: 'ProposalDropped',
          reason: 'too-large',
          message: expect.stringContaining('heap of the leader, which has 256 MiB'),
        },
        2,
      ]);
      expect(await cluster.rawClient('machine').read(call('calls', encode(null)))).toEqual([1, 2]);
      cluster.expectAllToRun();
    },
  );
});
