import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { snapshotPolicy } from '../../src/index.ts';
import { encodeReport, parseReport, REPORT_TOPIC } from '../../src/node/leadership/fitness-messages.ts';
import { Negotiation } from '../../src/node/negotiation/negotiation.ts';
import { incompressible } from '../../src/platform/bytes/incompressible.ts';
import { Grade } from '../../src/raft/election/state.ts';
import { Cluster } from './cluster.ts';

const KIB = 1024;
const STATE_BYTES = 512 * KIB;
/** A snapshot's file begins with 64 KiB for its metadata. */
const FILE_BYTES = STATE_BYTES + 64 * KIB;

/** Starts three members whose keys take `STATE_BYTES`, and which take a snapshot at every 40th entry. */
async function loaded() {
  const cluster = new Cluster(['n1', 'n2', 'n3'], { historyBytes: KIB });
  cluster.options = { snapshots: snapshotPolicy({ entries: 40, keepEntries: 0 }) };
  await cluster.startAll();
  const events: string[] = [];
  const errors: unknown[] = [];
  const listen = (node: Cluster['leader']): void => {
    for (const name of ['storage-failed', 'disk-nearly-full', 'leadership-transfer-begun'] as const)
      node.on(name, () => events.push(`${node.id} ${name}`));
    node.on('snapshot-failed', ({ error }) => errors.push(error));
  };
  for (const node of cluster.nodes) listen(node);
  const { kv } = cluster.user(cluster.leader.id).coordinator;
  const bytes = incompressible(STATE_BYTES);
  for (let at = 0; at < STATE_BYTES; at += 64 * KIB)
    await cluster.settle(kv.put(`files/${at}`, bytes.subarray(at, at + 64 * KIB)));
  const put = async (count: number): Promise<void> => {
    for (let at = 0; at < count; at += 1) await cluster.settle(kv.put('seen', at));
    await cluster.sleep(100);
  };
  const fill = (id: string, freeBytes: number) => cluster.world.machine(id).device.fill(freeBytes);
  const fillAll = async (freeBytes: number) => {
    const undos = cluster.ids.map((id) => fill(id, freeBytes));
    // The next write measures the free space.
    await cluster.sleep(1000);
    return () => undos.map((undo) => undo());
  };
  return { cluster, events, errors, listen, kv, put, fill, fillAll };
}

describe('a snapshot of the keys', () => {
  // The reserve is a twentieth of the disk, or 40 to 70 KiB.
  it.each([
    ['does not fit on the disks', STATE_BYTES / 2],
    ['would fit only with the reserve', FILE_BYTES + 30 * KIB],
  ])('that %s fails without taking the reserve, and is taken later', async (_, freeBytes) => {
    const { cluster, events, errors, put, fillAll } = await loaded();
    const free = await fillAll(freeBytes);
    const { device } = cluster.world.machine('n1');
    let leastFreeBytes = freeBytes;
    const writing = put(60);
    const fits = device.fits.bind(device);
    device.fits = (bytes) => {
      leastFreeBytes = Math.min(leastFreeBytes, device.freeBytes - bytes);
      return fits(bytes);
    };
    await writing;
    expect(events).toEqual([]);
    expect(leastFreeBytes).toBeLessThan(freeBytes - 100 * KIB);
    expect(leastFreeBytes).toBeGreaterThan(cluster.node('n1').status().disk.reserveBytes);
    expect(errors[0]).toMatchObject({ code: 'ENOSPC', message: expect.stringMatching(/kept in reserve/) });
    for (const node of cluster.nodes) {
      expect(node.status()).toMatchObject({
        snapshot: null,
        failedSnapshots: { message: expect.stringMatching(/not enough space/) },
      });
      expect(node.metrics().raft_snapshots_failed_total).toBeGreaterThan(2);
    }
    expect(cluster.node('n1').status().disk.freeBytes).toBeGreaterThan(device.freeBytes - KIB);
    free();
    await put(40);
    for (const node of cluster.nodes) {
      expect(node.status().snapshot?.size).toBeGreaterThan(STATE_BYTES);
      expect(node.status().failedSnapshots).toBeUndefined();
    }
  });

  it('that fits beside the reserve is taken', async () => {
    const { cluster, events, errors, put, fillAll } = await loaded();
    await fillAll(FILE_BYTES + 110 * KIB);
    await put(40);
    expect([events, errors]).toEqual([[], []]);
    expect(cluster.nodes.map((node) => node.status().snapshot?.index)).toEqual([40, 40, 40]);
  });

  it('that has failed is retried within the reserve once the disk is nearly full', async () => {
    const { cluster, errors, kv, put, fill, fillAll } = await loaded();
    const { follower } = cluster;
    // Other files make the disk large enough for a reserve of over 200 KiB.
    cluster.world.machine(follower.id).device.registerUsage(() => 4096 * KIB);
    await fillAll(STATE_BYTES);
    // The delay of the retry grows beyond the few entries that follow.
    await put(70);
    expect(errors).not.toEqual([]);
    await cluster.settle(kv.delete({ prefix: 'files/' }));
    await put(1);
    expect(follower.status().snapshot).toBeNull();
    fill(follower.id, 200 * KIB);
    await cluster.sleep(1000);
    await put(1);
    expect(follower.metrics().storage_nearly_full).toBe(1);
    expect(follower.status().snapshot?.index).toBeGreaterThan(80);
  });

  it('that a follower has no room to receive fails once, and arrives when there is space', async () => {
    const { cluster, events, errors, listen, put, fill } = await loaded();
    const { id } = cluster.follower;
    cluster.kill(id);
    await put(90);
    const free = fill(id, STATE_BYTES / 2);
    const follower = await cluster.start(id);
    listen(follower);
    await cluster.sleep(5000);
    expect([events, errors]).toMatchObject([[], [{ code: 'ENOSPC' }]]);
    expect(follower.metrics().raft_snapshots_failed_total).toBe(1);
    free();
    await cluster.sleep(1500);
    expect(follower.status().appliedIndex).toBe(cluster.leader.status().appliedIndex);
  });
});

describe('disks that another program fills to the last byte', () => {
  /** Starts three members whose logs have preallocated space, as on a real disk, so that their next writes succeed. */
  async function preallocating() {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    cluster.world.simulation.zerosAheadBytes = 64 * KIB;
    // With the default timeouts, the leader's attempts to hand over would coincide with its measurements.
    cluster.options.raft = { electionTimeoutMinMs: 400, electionTimeoutMaxMs: 700 };
    await cluster.startAll();
    const { leader } = cluster;
    const { kv } = cluster.user(leader.id).coordinator;
    await cluster.settle(kv.put('flag', 1));
    const transfers: string[] = [];
    for (const node of cluster.nodes)
      node.on('leadership-transfer-begun', ({ reason }) => transfers.push(reason));
    /** Writes through the leader until it has noticed that its disk is full. */
    const writeUntilRefused = async (): Promise<void> => {
      while (!leader.status().disk.nearlyFull) {
        kv.put('busy', 1, { timeoutMs: 500 }).catch(() => {});
        await cluster.sleep(50);
      }
    };
    return { cluster, leader, kv, transfers, writeUntilRefused };
  }

  // A member measures its disk at the first write that comes a second after its previous measurement.
  it.each([
    ['all members notice that at the same write', 0],
    ['one follower would notice it later than the leader', 1],
    ['both followers would notice it later than the leader', 2],
  ])('do not end the reads if %s', async (_, restarts) => {
    const { cluster, kv, transfers, writeUntilRefused } = await preallocating();
    await cluster.sleep(1000);
    await cluster.settle(kv.put('busy', 0));
    await cluster.sleep(200);
    // A restart measures the disk too, and the write after it preallocates space again.
    for (const { id } of cluster.followers.slice(0, restarts)) {
      await cluster.start(id);
      await cluster.sleep(200);
    }
    await cluster.settle(kv.put('busy', 0));
    await cluster.sleep(100);
    for (const id of cluster.ids) cluster.world.machine(id).device.fill(0);
    await writeUntilRefused();
    await cluster.sleep(5000);
    const reading = cluster.user(cluster.leader.id).coordinator.kv.get('flag');
    expect(await cluster.settle(reading)).toMatchObject({ value: 1 });
    expect(transfers).toEqual([]);
    expect(cluster.nodes.map((node) => node.status().disk.nearlyFull)).toEqual([true, true, true]);
  });

  it.each([0, 250, 500, 750])('move no leader if all get space again after %i ms', async (delayMs) => {
    const { cluster, kv, transfers, writeUntilRefused } = await preallocating();
    const undos = cluster.ids.map((id) => cluster.world.machine(id).device.fill(0));
    await writeUntilRefused();
    await cluster.sleep(2000 + delayMs);
    for (const undo of undos) undo();
    await cluster.sleep(3000);
    await cluster.settle(kv.put('flag', 2));
    expect(transfers).toEqual([]);
  });

  // A follower repeats its report for the rest of the term, so one from before its measurement can arrive after the leader's own.
  it('move no leader if they fill together again and again', async () => {
    const { cluster, transfers, writeUntilRefused } = await preallocating();
    for (let round = 0; round < 12; round += 1) {
      const undos = cluster.ids.map((id) => cluster.world.machine(id).device.fill(0));
      await writeUntilRefused();
      await cluster.sleep(1500);
      expect(transfers).toEqual([]);
      for (const undo of undos) undo();
      await cluster.sleep(2500 + 450 * round);
    }
  });

  it.each([
    ['this release', false],
    ['0.13.0', true],
  ])('make a leader hand over once only its followers of %s have space again', async (_, isOld) => {
    const { send } = Negotiation.prototype;
    // An answer of 0.13.0 does not say that it follows a measurement. A full leader's own report is never that of an able member.
    const sending = vi.spyOn(Negotiation.prototype, 'send').mockImplementation(function (
      this: Negotiation,
      to,
      topic,
      body,
    ) {
      const parsed = isOld && topic === REPORT_TOPIC ? parseReport(body) : null;
      const isAble = parsed !== null && parsed.report.grade !== Grade.unable;
      send.call(this, to, topic, isAble ? encodeReport(parsed.term, parsed.report) : body);
    });
    onTestFinished(() => sending.mockRestore());
    const { cluster, leader, transfers, writeUntilRefused } = await preallocating();
    cluster.world.machine(leader.id).device.fill(0);
    const undos = cluster.followers.map(({ id }) => cluster.world.machine(id).device.fill(0));
    await writeUntilRefused();
    await cluster.sleep(2000);
    expect(transfers).toEqual([]);
    for (const undo of undos) undo();
    await cluster.sleep(5000);
    expect(transfers).toEqual(['its disk is nearly full']);
    await cluster.settle(cluster.user(cluster.leader.id).coordinator.kv.put('flag', 2));
  });

  it('make a leader hand over at once if only its own is full', async () => {
    const { cluster, leader, transfers, writeUntilRefused } = await preallocating();
    cluster.world.machine(leader.id).device.fill(0);
    await writeUntilRefused();
    await cluster.sleep(20);
    expect(transfers).toEqual(['its disk is nearly full']);
    expect(cluster.leader).not.toBe(leader);
    await cluster.settle(cluster.user(cluster.leader.id).coordinator.kv.put('flag', 2));
  });
});
