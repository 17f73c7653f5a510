import { describe, expect, it, vi } from 'vitest';
import { RecurringDamage } from '../../../src/node/repair/recurring-damage.ts';
import { BlockDamaged } from '../../../src/storage/block-damaged.ts';
import { StorageFailed } from '../../../src/storage/errors.ts';
import { fileStorage, nodeStoragePlatform } from '../../../src/storage/index.ts';
import { MemoryDisk } from '../../storage/disk/memory-disk.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

const ids = ['north', 'east', 'south'];
const HOUR_MS = 3_600_000;
/** Commands whose four bytes occur nowhere else in a log. */
const commands = [1, 2, 3, 4, 5, 6].map((n) => 0x5a5a5a00 + n);
const total = commands.reduce((sum, command) => sum + command);
const bytesOf = (command) => Buffer.from(command.toString(16), 'hex');
const errno = (code) => Object.assign(new Error(code), { code });

/** A disk with faults in its log files. */
class FaultyDisk extends MemoryDisk {
  /** These bytes are read back wrongly, wherever they are written. */
  garbled = null;
  /** A read of these bytes fails with EIO. */
  unreadable = null;
  /** The code with which a write of those bytes fails. */
  writeError = null;

  async open(path, options) {
    const file = await super.open(path, options);
    if (!path.endsWith('.blocks')) return file;
    const check = (data) => {
      if (this.writeError !== null && Buffer.from(data).includes(this.garbled)) throw errno(this.writeError);
    };
    return {
      ...file,
      read: async (offset, length) => {
        const bytes = await file.read(offset, length);
        if (this.unreadable !== null && bytes.includes(this.unreadable)) throw errno('EIO');
        while (this.garbled !== null && bytes.includes(this.garbled)) bytes[bytes.indexOf(this.garbled)] ^= 1;
        return bytes;
      },
      append: async (data) => check(data) ?? file.append(data),
      write: async (offset, data) => check(data) ?? file.write(offset, data),
    };
  }

  /** Damages the stored copies of a command. A copy that is written later stays intact. */
  rot(command) {
    for (const bytes of this.files.values()) {
      const at = bytes.indexOf(bytesOf(command));
      if (at !== -1) bytes[at] ^= 1;
    }
  }
}

function withMembers(script, options = {}) {
  return VirtualCluster.play(async (cluster) => {
    const members = ids.map((id) => ({ id, disk: new FaultyDisk(), found: 0, failures: 0, stopped: null }));
    const memberOf = (id) => members[ids.indexOf(id)];
    const { leader } = await cluster.bootstrap(ids, (id) => {
      const platform = { ...nodeStoragePlatform(), clock: cluster.clock, disk: memberOf(id).disk };
      return { storage: fileStorage({ directory: '/data', scrubIntervalMs: 2000, platform }), ...options };
    });
    for (const command of [...commands, 0]) await leader.propose(command);
    await cluster.settle();
    for (const member of members) {
      member.node = cluster.node(member.id);
      member.node.on('damage-found', () => void member.found++);
      member.node.on('storage-failed', () => void member.failures++);
      member.node.on('stopped', ({ error }) => void Object.assign(member, { stopped: error }));
    }
    await script(cluster, members);
    await cluster.close();
  });
}

async function expectWhole(cluster) {
  await cluster.settle();
  for (const node of cluster.nodes)
    expect([await node.read('total'), node.status().damage]).toEqual([total, null]);
}

describe('a replica stops and says what to do', () => {
  it.each([
    ['a command', bytesOf(commands[2])],
    // The repair itself fails here, because it reads the configuration back.
    ['the configuration', Buffer.from('south')],
  ])('if its disk loses %s after each of three repairs', (_, bytes) =>
    withMembers(async (cluster, [victim, ...others]) => {
      victim.disk.garbled = bytes;
      await cluster.until(() => victim.stopped !== null);
      expect(victim).toMatchObject({ stopped: { name: 'StorageRefused', reason: 'damaged' } });
      expect(victim.found).toBeGreaterThan(3);
      expect(victim.stopped.message).toMatch(
        /entr.* again after each of 3 repairs.*Restart.*replace the disk/,
      );
      expect(others.map(({ stopped }) => stopped)).toEqual([null, null]);
      victim.disk.garbled = null;
      await cluster.start(victim.id);
      await expectWhole(cluster);
    }),
  );

  it('unless it is the last one left, and no write is lost if that happens to all members at once', () =>
    withMembers(async (cluster, members) => {
      for (const [at, { disk }] of members.entries()) disk.garbled = bytesOf(commands[2 * at]);
      await cluster.sleep(20_000);
      const running = members.filter(({ stopped }) => stopped === null);
      expect(running).toHaveLength(1);
      expect(await running[0].node.read('total', { consistency: 'local' })).toBe(total);
      for (const { disk } of members) disk.garbled = null;
      for (const { id, stopped } of members) if (stopped !== null) await cluster.start(id);
      await cluster.elected();
      await cluster.start(running[0].id);
      await expectWhole(cluster);
    }));
});

describe('a replica keeps running', () => {
  it('while it has no leader, because its memory may hold the last copy', () =>
    withMembers(async (cluster, [victim, ...others]) => {
      victim.disk.garbled = bytesOf(commands[2]);
      await cluster.until(() => victim.found === 3 && victim.node.status().damage === null);
      for (const { id } of others) await cluster.stop(id);
      await cluster.sleep(20_000);
      expect(victim).toMatchObject({ found: 4, stopped: null });
      expect(await victim.node.read('total', { consistency: 'local' })).toBe(total);
      await Promise.all(others.map(({ id }) => cluster.start(id)));
      await cluster.until(() => victim.stopped !== null);
    }));

  it.each(['ENOSPC', 'EIO'])('while every repair fails with %s', (code) =>
    withMembers(async (cluster, [victim]) => {
      Object.assign(victim.disk, { garbled: bytesOf(commands[2]), writeError: code });
      await cluster.until(() => victim.found > 10 || victim.stopped !== null);
      Object.assign(victim.disk, { garbled: null, writeError: null });
      await expectWhole(cluster);
    }),
  );

  it('while the repaired entries cannot be read for I/O errors', () =>
    withMembers(async (cluster, [victim]) => {
      for (let round = 1; round <= 6; round += 1) {
        victim.disk.unreadable = bytesOf(commands[2]);
        victim.node.once('storage-failed', () => {
          victim.disk.unreadable = null;
          victim.disk.rot(commands[2]);
        });
        await cluster.until(() => victim.found === round && victim.node.status().damage === null);
      }
      await expectWhole(cluster);
    }));

  it('if other entries are lost each time', () =>
    withMembers(async (cluster, [victim]) => {
      for (const [at, command] of commands.entries()) {
        victim.disk.rot(command);
        await cluster.until(() => victim.found > at && victim.node.status().damage === null);
      }
      await expectWhole(cluster);
    }));
});

describe('three repairs of a lost tail', () => {
  const recovered = { lastIndex: 5, damage: { holes: [], end: null, report: 'lost' } };

  /** Returns whether the replica stops after the fourth loss, when it first follows a leader. */
  function stops({ hoursApart, hoursAsLeader }) {
    let now = 0;
    const guard = new RecurringDamage({ now: () => now });
    for (let repair = 0; repair < 3; repair += 1) {
      guard.onSupplied(recovered);
      now += hoursApart * HOUR_MS;
      guard.onStorageFailed(new StorageFailed('unreadable', { cause: new BlockDamaged() }));
      if (repair < 2) expect(guard.serviceFor({ log: { recovered } }, {})).toBeNull();
    }
    const state = { role: 'leader', leader: { id: 'north' } };
    const stopAfterDrain = vi.fn();
    const service = guard.serviceFor({ log: { recovered }, core: { state } }, { stopAfterDrain });
    service?.afterDrain();
    now += hoursAsLeader * HOUR_MS;
    Object.assign(state, { role: 'follower', leader: { id: 'east' } });
    service?.afterDrain();
    return stopAfterDrain.mock.calls.length > 0;
  }

  it('stop the replica if each hourly scrub finds the damage again', () =>
    expect(stops({ hoursApart: 1, hoursAsLeader: 0 })).toBe(true));

  it('do not add up if each has lasted for three hours', () =>
    expect(stops({ hoursApart: 3, hoursAsLeader: 0 })).toBe(false));

  it('are forgotten if the fourth has lasted for three hours', () =>
    expect(stops({ hoursApart: 1, hoursAsLeader: 3 })).toBe(false));
});
