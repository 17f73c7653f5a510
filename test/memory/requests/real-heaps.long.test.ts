import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { weightOfEncoded } from '../../../src/common/codec/weight.ts';
import { previousRelease } from '../../../tools/releases.ts';
import { extreme, ordinary } from '../../common/codec/shapes.mjs';
import { releaseFolder } from '../../promises/libraries.ts';
import { runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { realCluster } from './real-cluster.ts';

const TIMEOUT = { timeout: 300_000 };
const LIMIT = 64 * 2 ** 20;
/** So many pairs weigh nearly as much as the limit. */
const PAIRS = 390_000;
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
      extreme['objects with two high indexes'](200_000),
      extreme.errors(500_000),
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

  it('takes a large text, large bytes, a full batch of an import, and calls near the limit', async () => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const machine = cluster.rawClient('machine');
    for (const input of ['x'.repeat(16e6), '語'.repeat(5e6), Buffer.alloc(16e6)]) {
      expect(await machine.propose(call('count', encode(input)))).toBe(input.length);
      expect(await machine.read(call('size', encode(input)))).toEqual([1, input.length]);
    }
    for (let round = 0; round < 2; round += 1) {
      expect(await machine.propose(call('count', ordinary.pairs(PAIRS)))).toBe(PAIRS);
      expect(await machine.read(call('size', ordinary.pairs(PAIRS)))).toEqual([1, PAIRS]);
    }
    expect(await failureOf(machine.watch(call('size', ordinary.pairs(PAIRS))))).toBe('succeeds');

    const file = join(temporaryFolder(), 'rows.jsonl');
    const points = Array(100).fill([1, 2]);
    writeFileSync(file, Array.from({ length: 5000 }, (_, id) => JSON.stringify({ id, points })).join('\n'));
    const imported = await runCli(['rows', 'import', 'rows', file, '--endpoints', cluster.endpoints.join()]);
    expect(imported.code, imported.err).toBe(0);
    cluster.expectAllToRun();
  });

  const nearLimit = (shape) => shape(Math.floor((0.98 * 1000 * LIMIT) / weightOfEncoded(shape(1000))));
  // These shapes have the smallest margins in test/common/codec/weight.long.test.ts.
  const worst = [
    ordinary.pairs,
    ordinary['empty arrays'],
    ordinary['empty buffers'],
    ordinary.bigints,
    extreme['objects whose last name differs'],
    extreme['deep arrays of data'],
  ];

  it.for(['writes', 'commands'])(
    "survives the worst shapes at the limit beside a full state, with '%s'",
    async (replicate) => {
      const cluster = await realCluster([{ heapMiB: 256 }, { heapMiB: 256 }, { heapMiB: 256 }], replicate);
      const machine = cluster.rawClient('machine');
      // The capacity is 40% of the heap beyond 24 MiB, less the other groups.
      for (let id = 0; id < 92; id += 1) await machine.propose(call('ballast', encode(id)));
      for (const input of worst.map(nearLimit)) {
        const outcomes = await Promise.all([
          failureOf(machine.propose(call('relay', input))),
          failureOf(machine.read(call('echo', input))),
          failureOf(machine.propose(call('store', input))),
        ]);
        expect(outcomes.filter((one) => /Unknown|timed-out|Dropped/.test(one))).toEqual([]);
        expect(outcomes[0]).toBe('succeeds');
      }
      cluster.expectAllToRun();
    },
  );

  it('refuses a short line of an import that exceeds the limit', async () => {
    const cluster = await realCluster([{ heapMiB: 256 }]);
    const file = join(temporaryFolder(), 'rows.jsonl');
    writeFileSync(file, `{"id":0}\n${JSON.stringify({ id: 1, input: Array(330_000).fill({}) })}\n`);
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
      expect([code, err]).toEqual([1, expect.stringContaining('more than requestWeightMax')]);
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
    const [query, command] = ['size', 'count'].map((name) => call(name, ordinary.pairs(PAIRS)));
    const calls = [
      machine.read(query),
      machine.propose(command),
      machine.read(query),
      machine.propose(command),
    ];
    expect(await Promise.all(calls.map(failureOf))).toEqual(Array(4).fill('succeeds'));
    cluster.expectAllToRun();
  });

  // Each of these has 30 kB, and decodes to 2 MB.
  const values = extreme['empty objects of one byte'](30_000);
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
});

describe('with unequal heaps', TIMEOUT, () => {
  const large = call('count', extreme['objects with one high index'](200_000));

  it('a large leader refuses a command that its small followers would have to decode', async () => {
    const cluster = await realCluster([{ heapMiB: 2048 }, { heapMiB: 256 }, { heapMiB: 256 }], 'commands');
    for (const group of ['machine', 'default'])
      await expect(cluster.rawClient(group).propose(large)).rejects.toMatchObject({
        reason: 'too-large',
        message: expect.stringMatching(/a quarter of the heap of n[23]/),
      });
    expect(await cluster.callFrom(1, 100_000)).toBe(100_000);
    cluster.expectAllToRun();
  });

  it.for(['this release', 'the previous release'])(
    'a small leader refuses only that call of a large follower of %s',
    async (release, context) => {
      const project = release === 'this release' ? undefined : await releaseFolder(previousRelease, context);
      const cluster = await realCluster([
        { heapMiB: 256 },
        { heapMiB: 4096, project },
        { heapMiB: 256, project },
      ]);
      const outcomes = await Promise.all([1, 150_000, 2].map((count) => cluster.callFrom(1, count)));
      expect(outcomes).toMatchObject([
        1,
        {
          name: 'ProposalDropped',
          reason: 'too-large',
          message: expect.stringContaining(`more than requestWeightMax (${LIMIT})`),
        },
        2,
      ]);
      expect(await cluster.rawClient('machine').read(call('calls', encode(null)))).toEqual([1, 2]);
      cluster.expectAllToRun();
    },
  );
});
