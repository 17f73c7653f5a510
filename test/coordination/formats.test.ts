import { describe, expect, it } from 'vitest';
import { coordination } from '../../src/coordination/index.ts';
import {
  type CoordinationCommand,
  KEY_STREAM,
  LOCK_STREAM,
  VERSION,
} from '../../src/coordination/protocol.ts';
import { hooks, msgpackCodec } from '../../src/index.ts';
import { goldenFile } from '../golden-file.ts';
import { SimulatedHosts } from '../support/simulated-hosts.ts';
import { Machine, put } from './machine.ts';

const codec = msgpackCodec<unknown>();
const hexOf = (value: unknown): string => Buffer.from(codec.encode(value)).toString('hex');
const decoded = (hex: string): unknown => codec.decode(Buffer.from(hex, 'hex'));

/** Has every kind of command, step and value. */
const commands: readonly CoordinationCommand[] = [
  ['configure', { keysMax: 1000 }],
  ['grant', 1000],
  ['grant', 2000],
  ['grant', 3000],
  ['transaction', [], [put('a', 'text', 1), put('b', 1.5), put('c', Buffer.of(0xc3), 3), put('d')], []],
  ['acquire', 1, 0, 1, 'lock', true, false, null],
  ['acquire', 2, 0, 1, 'lock', false, false, null],
  ['acquire', 3, 0, 1, 'election', false, false, 'first'],
  ['acquire', 1, 0, 2, 'election', false, false, 'second'],
  ['transaction', [['lock', 'lock', 1]], [['delete', 'd', null, true]], []],
  ['transaction', [['version', 'a', '>', 1]], [], [['get', 'a', 'c', 10]]],
  ['release', 3, 1, 1],
  ['renew', [1, 9]],
  ['revoke', [3]],
  ['jump', 100],
  ['transaction', [], [put('e', Buffer.of(0xc2))], []],
];

/** Applies the commands, and returns each with its result and its events. */
function run(m: Machine, given: readonly CoordinationCommand[]): unknown[] {
  return given.map((command) => [
    command,
    m.machine.apply(command, m.meta),
    m.events[KEY_STREAM].splice(0),
    m.events[LOCK_STREAM].splice(0),
  ]);
}

function example(): Machine {
  const m = new Machine();
  run(m, commands);
  return m;
}

const bytesOf = (m: Machine): Buffer => Buffer.concat([...m.machine.snapshot()]);

describe('version 1 of the commands', () => {
  it('gives the results and events of the golden file', async () => {
    const file = await goldenFile('coordination/commands-1.hex', () =>
      run(new Machine(), commands).map(hexOf).join('\n'),
    );
    const golden = file.toString().split('\n');
    const stored = golden.map((line) => (decoded(line) as [CoordinationCommand])[0]);
    expect(run(new Machine(), stored).map(hexOf)).toEqual(golden);
  });

  it('refuses a command of a later Coordinator', () => {
    const m = new Machine();
    expect(() => m.machine.apply(['later'] as never, m.meta)).toThrow(/version 1 .* upgrade the replicas/);
  });

  it('stops at a log in which a later version was activated', async () => {
    const world = new SimulatedHosts();
    const bootstrap = { members: [{ id: 'a', address: 'a' }] };
    const later = coordination();
    Object.assign(later.stateMachine[hooks], { versions: { min: 1, max: VERSION + 1 } });
    const host = await world.host('a');
    const first = await world.settle(host.open('group', { ...later, bootstrap }));
    await world.settle(first.ready());
    await world.settle(first.activateVersion(VERSION + 1));
    await world.settle(host.close());

    const restarted = await world.host('a');
    const reading = restarted.open('group', { ...coordination(), bootstrap }).then(
      (node) => new Promise((resolve) => node.once('stopped', ({ error }) => resolve(error))),
      (error) => error,
    );
    expect(await world.settle(reading)).toMatchObject({ reason: 'unsupported-version' });
  });
});

describe('version 2 of the commands', () => {
  const added: readonly CoordinationCommand[] = [
    ['configure', { entryWorkMax: 1 }],
    ['grant', 1000],
    ['grant', 1000],
    ['grant', 1000],
    ['puts', ['a', 'text', 1, '', 'refused', 0, 'b', 2, 2, 'c', 3, 9]],
    ['request', 'web-1:7', 1_800_000_000_000, 1, 0, 1, 'lock', false, false, null],
    ['request', 'web-2:8', 1_800_000_000_500, 3, 0, 1, 'lock', false, false, null],
    ['revoke', [1, 2]],
  ];

  it('gives the results, events, snapshot and digest of the golden files', async () => {
    const m = new Machine({}, 2);
    const outcomes = run(m, added).map(hexOf).join('\n');
    expect(outcomes).toBe(String(await goldenFile('coordination/commands-2.hex', () => outcomes)));
    const golden = await goldenFile('coordination/snapshot-1-version-2', () => bytesOf(m));
    const digest = String(await goldenFile('coordination/digest-2.txt', () => String(m.digest)));
    const restored = await m.restored([golden]);
    expect([bytesOf(m), m.digest, bytesOf(restored), restored.digest]).toEqual([
      golden,
      digest,
      golden,
      digest,
    ]);
  });

  it('gives the results and events of the golden file for proclaim and remaining', async () => {
    const m = new Machine({}, 2);
    run(m, [
      ['grant', 1000],
      ['acquire', 1, 0, 1, 'election', false, false, 'first'],
    ]);
    const [before, expected] = [m.machine.snapshot(), bytesOf(m)];
    const later: CoordinationCommand[] = [
      ['proclaim', 'election', 1, 'second'],
      ['proclaim', 'election', 2, 'refused'],
      ['remaining', 1],
      ['remaining', 2],
    ];
    const outcomes = run(m, later).map(hexOf).join('\n');
    expect(outcomes).toBe(String(await goldenFile('coordination/commands-2-leaders.hex', () => outcomes)));
    // A snapshot is encoded while commands continue.
    expect(Buffer.concat([...before])).toEqual(expected);
    const restored = await m.restored([bytesOf(m)]);
    expect(restored.machine.query(['leader', 'election'])).toEqual([expect.any(Number), ['second', 1]]);
    const old = new Machine();
    expect(later.map((command) => old.refusal(() => run(old, [command])))).toEqual(
      later.map(() => 'invalid'),
    );
  });

  it('is refused under version 1', () => {
    const m = new Machine();
    const reasons = [0, 4, 5].map((at) => m.refusal(() => run(m, added.slice(at, at + 1))));
    expect(reasons).toEqual(['invalid', 'invalid', 'invalid']);
  });
});

describe('format 1 of snapshots', () => {
  it('is written and read as in the golden file', async () => {
    const m = example();
    const golden = await goldenFile('coordination/snapshot-1', () => bytesOf(m));
    expect(bytesOf(m)).toEqual(golden);
    const restored = await m.restored([golden]);
    expect([restored.keys(), bytesOf(restored)]).toEqual([['a', 'b', 'e'], golden]);
    const digest = await goldenFile('coordination/digest-1.txt', () => String(m.digest));
    expect([m.digest, restored.digest]).toEqual([`${digest}`, `${digest}`]);
  });

  it('refuses a later format, and rows that no format precedes', async () => {
    const m = example();
    const [, ...rows] = m.machine.snapshot();
    const head = codec.encode(['head', 2]);
    await expect(m.restored([Buffer.of(0, 0, 0, head.length), head, ...rows])).rejects.toThrow(
      'has format 2',
    );
    await expect(m.restored(rows)).rejects.toThrow('not written by kontiki/coordination');
  });
});

describe('version 3 of the commands', () => {
  const as = (caller: string, ...command: unknown[]) => ['as', caller, ...command] as never;

  it('gives the results, events, snapshot and digest of the golden files', async () => {
    const m = new Machine({}, 3);
    const added = [
      as('worker', 'grant', 1000),
      ['grant', 2000] as const,
      as('worker', 'put', 'a', 'text', 1),
      as('worker', 'request', 'web-1:7', 1_800_000_000_000, 1, 0, 1, 'election', false, false, 'first'),
      as('worker', 'proclaim', 'election', 1, 'second'),
      as('worker', 'renew', [1, 9]),
    ];
    const outcomes = run(m, added).map(hexOf).join('\n');
    expect(outcomes).toBe(String(await goldenFile('coordination/commands-3.hex', () => outcomes)));
    const golden = await goldenFile('coordination/snapshot-1-version-3', () => bytesOf(m));
    const digest = String(await goldenFile('coordination/digest-3.txt', () => String(m.digest)));
    const restored = await m.restored([golden]);
    expect([bytesOf(m), m.digest, bytesOf(restored), restored.digest]).toEqual([
      golden,
      digest,
      golden,
      digest,
    ]);
    const foreign = [as('other', 'revoke', [1]), as('worker', 'revoke', [2])];
    expect(foreign.map((command) => restored.refusal(() => run(restored, [command])))).toEqual([
      'not-allowed',
      'not-allowed',
    ]);
  });

  it('leaves a named command refused in version 2, as release 0.12.0 does', () => {
    const m = new Machine({}, 2);
    expect(() => run(m, [as('worker', 'grant', 1000)])).toThrow(
      'version 2 of kontiki/coordination has no such command',
    );
  });
});
