import { afterEach, describe, expect, it, vi } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { deviceError } from '../../../lab/worlds/world/simulated/disk/device.ts';
import { SimulatedMachine } from '../../../lab/worlds/world/simulated/machine.ts';
import {
  type Rot,
  stemsFromIoError,
  stemsFromRot,
} from '../../../lab/worlds/world/simulated/storage-faults.ts';
import { RaftNode } from '../../../src/node/raft-node.ts';
import { BlockDamaged } from '../../../src/storage/block-damaged.ts';
import { GroupLog } from '../../../src/storage/disk/log/group-log.ts';
import { SnapshotDamaged, StorageFailed } from '../../../src/storage/errors.ts';

afterEach(() => vi.restoreAllMocks());

const FAST = 'election-timeout: 150ms..300ms, heartbeat: 30ms';
const LIGHT = 'workload: {clients: 1, operations-per-second: 20, mix: {write: 1}}\nduration: 1500ms';

async function violationOf(timeline: string, cluster = ''): Promise<string | undefined> {
  const text = `cluster: {${FAST}, ${cluster}}\n${LIGHT}\ntimeline: [${timeline}]`;
  return (await runScenario(parseScenario(text), { seed: 1 })).violation?.message;
}

/** Makes the first write of entry 20 fail its storage with this cause. */
function plantFailure(cause?: Error): void {
  const { write } = GroupLog.prototype;
  let hasFailed = false;
  vi.spyOn(GroupLog.prototype, 'write').mockImplementation(function (request) {
    if (hasFailed || !request.entries.some(({ index }) => index === 20)) return write.call(this, request);
    hasFailed = true;
    return Promise.reject(this.fail('a planted bug', cause));
  });
}

const onEach = (fault: string): string =>
  ['n1', 'n2', 'n3'].map((id) => `{at: 500ms, disk: {on: ${id}, ${fault}}}`).join(', ');

describe('a storage that fails', () => {
  it('is a violation without an injected fault', async () => {
    plantFailure();
    expect(await violationOf('')).toMatch(/which no fault had hit.*a planted bug/s);
  });

  it.each([
    { fault: 'fail: sync', cause: undefined },
    { fault: 'rot: hard-state-copy', cause: undefined },
    { fault: 'rot: hard-state-copy', cause: new BlockDamaged('a wrong checksum') },
    { fault: 'rot: hard-state-copy', cause: deviceError('EIO', 'write') },
  ])('is a violation after `$fault`, with the cause $cause', async ({ fault, cause }) => {
    plantFailure(cause);
    expect(await violationOf(onEach(fault))).toMatch(
      /whose faults cannot cause this failure.*a planted bug/s,
    );
  });

  it('is a violation if its replica does not open for a reason that no fault causes', async () => {
    const open = RaftNode.open.bind(RaftNode);
    vi.spyOn(RaftNode, 'open').mockImplementation((options) =>
      open(options).catch(() => Promise.reject(new TypeError('a planted bug'))),
    );
    const restart = '{at: 500ms, for: 100ms, crash: n1}, {at: 550ms, disk: {on: n1, fail: write}}';
    expect(await violationOf(restart)).toMatch(/the start of n1.*a planted bug/s);
    vi.restoreAllMocks();
    expect(await violationOf(restart)).toBeUndefined();
  });

  it.each(['fail: sync', 'rot: blocks, places: all'])(
    'is excused by `%s` if that is the cause',
    async (fault) => {
      const check = vi.spyOn(SimulatedMachine.prototype, 'explainsFailure');
      expect(await violationOf(`{at: 500ms, disk: {on: n1, ${fault}}}`, 'scrub: 300ms')).toBeUndefined();
      expect(check).toHaveReturnedWith(true);
    },
  );
});

describe('the causes of a failure', () => {
  const failure = (cause: unknown) => new StorageFailed('it failed', { cause });
  const segment = "read '/data/shard-0/000000000001.blocks'";

  it.each<[string, unknown, Rot, boolean]>([
    ['a bad block', new BlockDamaged(''), { what: 'blocks', places: 1 }, true],
    ['a bad block', new BlockDamaged(''), { what: 'snapshots', places: 'all' }, false],
    ['a bad snapshot', new SnapshotDamaged(''), { what: 'snapshots', places: 1 }, true],
    ['a bad snapshot', new SnapshotDamaged(''), { what: 'blocks', places: 'all' }, false],
    [
      'an unreadable segment',
      deviceError('EIO', segment),
      { what: 'blocks', places: 'unreadable-file' },
      true,
    ],
    ['an unreadable segment', deviceError('EIO', segment), { what: 'blocks', places: 1 }, false],
    ['a missing segment', deviceError('ENOENT', segment), { what: 'blocks', places: 'missing-file' }, true],
    ['a missing segment', deviceError('ENOENT', segment), { what: 'floor', places: 'missing-file' }, false],
    ['a programming error', new TypeError(''), { what: 'blocks', places: 'all' }, false],
  ])('%s (%s) stems from the rot %j: %s', (_, cause, rot, expected) => {
    expect(stemsFromRot(failure(cause), rot)).toBe(expected);
  });

  it.each([
    ['EIO', true],
    ['ENOSPC', true],
    ['EBADF', false],
    ['EEXIST', false],
  ])('%s stems from a fault of the disk: %s', (code, expected) => {
    expect(stemsFromIoError(failure(deviceError(code, segment)))).toBe(expected);
  });
});

it('a missing file excuses only the report of that kind of file', () => {
  const excusedBy = (what) =>
    stemsFromRot(new Error('shard-0/1.blocks was deleted'), { what, places: 'missing-file' });
  expect(['blocks', 'indexes', 'identity', 'mark'].filter(excusedBy)).toEqual(['blocks']);
});

it('a cycle of causes is no I/O error', () => {
  const error = new Error('a slip');
  error.cause = error;
  expect(stemsFromIoError(error)).toBe(false);
});
