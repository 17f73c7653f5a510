import { expect, it } from 'vitest';
import { type RaftHost, snapshotPolicy } from '../../../src/index.ts';
import { REGISTRY } from '../../../src/storage/log-records.ts';
import { linksBetween } from '../../support/cluster.ts';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';
import { Total } from '../nodes.ts';

const SNAPSHOT_BYTES = 256 * 1024;
const ids = ['n1', 'n2', 'n3'];

class Padded extends Total {
  override snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(String(this.total).padEnd(SNAPSHOT_BYTES))];
  }
}

/**
 * Cuts a follower off in the middle of a transfer. The leader then takes a newer snapshot, on a disk that has no room
 * for spares, and its group has nothing more to do.
 */
async function interruptedTransfer(keepEntries: number) {
  const world = new SimulatedHosts();
  const hosts: RaftHost[] = [];
  for (const id of ids) hosts.push(await world.host(id));
  const nodes = await world.bootstrap('g', hosts, {
    get stateMachine() {
      return new Padded();
    },
    snapshots: snapshotPolicy({ entries: 1000, keepEntries }),
    raft: { snapshotChunkBytes: 16 * 1024, snapshotBytesPerSecondMax: 64 * 1024, catchUpTimeoutMs: 10_000 },
  });
  const leader = nodes.find((node) => node.status().role === 'leader');
  const follower = nodes.find((node) => node !== leader);
  const { device, disk } = world.machine(leader.id);
  device.resize(50 * SNAPSHOT_BYTES);
  const phases: string[] = [];
  leader.on('snapshot-transfer', ({ phase }) => phases.push(phase));
  const cut = () =>
    world.network.cut(
      linksBetween(
        [follower.id],
        ids.filter((id) => id !== follower.id),
      ),
    );
  const snapshotAfter = async (commands: number): Promise<void> => {
    for (let count = 0; count < commands; count += 1) await world.settle(leader.propose(1));
    await world.settle(leader.snapshot());
  };
  const healFirst = cut();
  await snapshotAfter(20);
  await world.advance(2000);
  healFirst();
  await world.until(() => phases.length > 0);
  await world.advance(1000);
  const heal = cut();
  await world.advance(2000);
  await snapshotAfter(5);
  const snapshotFiles = (): number =>
    disk.copy().files.filter(([path]) => path.endsWith('.snapshot') && !path.includes(REGISTRY)).length;
  return { world, leader, follower, phases, heal, snapshotFiles };
}

it('a transfer continues with its snapshot after an outage that is shorter than `catchUpTimeoutMs`', async () => {
  const { world, leader, follower, phases, heal, snapshotFiles } = await interruptedTransfer(1);
  await world.advance(6000);
  heal();
  await world.until(() => follower.status().appliedIndex === leader.status().appliedIndex);
  await world.advance(3000);
  expect([phases, snapshotFiles()]).toEqual([['begun', 'completed'], 1]);
});

it.each([
  ['is compacted past it', 1],
  ['keeps the entries after it', 10],
])(
  'an idle leader deletes the snapshot for a follower that stays away, if the log %s',
  async (_, keepEntries) => {
    const { world, leader, follower, heal, snapshotFiles } = await interruptedTransfer(keepEntries);
    await world.advance(6000);
    expect(snapshotFiles()).toBe(2);
    await world.advance(6000);
    // An idle storage measures its disk, and so deletes spares, only at its next write.
    await world.settle(leader.propose(1));
    await world.advance(100);
    expect(snapshotFiles()).toBe(1);
    heal();
    await world.until(() => follower.status().appliedIndex === leader.status().appliedIndex);
  },
);
