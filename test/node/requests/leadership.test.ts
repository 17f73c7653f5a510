import { describe, expect, it } from 'vitest';
import {
  Closed,
  InvalidOptions,
  NotLeader,
  StepDownRefused,
  TooStale,
  TransferFailed,
} from '../../../src/index.ts';
import { electedAmong } from '../../support/replicas.ts';
import { eventually } from '../../support/waiting.ts';
import { HeldStorage } from '../held-storage.ts';
import { type Node, Nodes, Total } from '../nodes.ts';

const nodes = Nodes.perTest();

const outcome = (promise: Promise<unknown>): Promise<unknown> => promise.catch((error: unknown) => error);

describe('reads in a cluster', () => {
  it('are served by every replica, reflect all acknowledged commands, and append nothing to the log', async () => {
    const { leader, nodes: all } = await nodes.bootstrap(['a', 'b', 'c']);
    for (let total = 1; total <= 20; total += 1) {
      await leader.propose(1);
      expect(await Promise.all(all.map((node) => node.read('total')))).toEqual([total, total, total]);
    }
    const { lastIndex } = leader.status();
    await Promise.all(all.map((node) => node.read('total')));
    expect(leader.status().lastIndex).toBe(lastIndex);
  });

  it('with a lease are served by every replica when a clock drift bound is configured', async () => {
    const { leader, nodes: all } = await nodes.bootstrap(['a', 'b', 'c'], () => ({
      readConsistency: 'lease',
      raft: { clockDriftMaxRatio: 0.1 },
    }));
    for (let total = 1; total <= 20; total += 1) {
      await leader.propose(1);
      expect(await Promise.all(all.map((node) => node.read('total')))).toEqual([total, total, total]);
    }
  });

  it('with a lease are refused by both open() and read() when leases are not configured', async () => {
    const { leader } = await nodes.bootstrap(['a', 'b', 'c']);
    expect(await outcome(leader.read('total', { consistency: 'lease' }))).toBeInstanceOf(InvalidOptions);
    expect(await outcome(nodes.open({ id: 'd', readConsistency: 'lease' }))).toMatchObject({
      problems: [expect.stringContaining('needs raft.clockDriftMaxRatio')],
    });
  });

  it('with local consistency succeed only within the proven staleness bound', async () => {
    const { followers } = await nodes.bootstrap(['a', 'b', 'c']);
    const [follower] = followers;
    if (follower === undefined) throw new Error('no follower');
    const proven = await eventually(() => follower.status().stalenessMs ?? undefined);
    expect(proven).toBeGreaterThanOrEqual(0);
    await eventually(() => ((follower.status().stalenessMs ?? 1e9) < 500 ? true : undefined));
    expect(await follower.read('total', { consistency: 'local', maxStalenessMs: 10_000 })).toBe(0);
    expect(await outcome(follower.read('total', { consistency: 'local', maxStalenessMs: 0 }))).toBeInstanceOf(
      TooStale,
    );
  });

  it('time out with an explanation on a replica that has no leader', async () => {
    const lonely = await nodes.open({
      id: 'a',
      bootstrap: {
        members: [
          { id: 'a', address: 'a' },
          { id: 'b', address: 'b' },
        ],
      },
    });
    const error = await outcome(lonely.read('total', { timeoutMs: 50 }));
    expect(error).toMatchObject({
      code: 'KONTIKI_READ_FAILED',
      message: expect.stringContaining('no leader is known'),
    });
    expect(await lonely.read('total', { consistency: 'local' })).toBe(0);
  });
});

describe('a proposal while no leader is known', () => {
  it('fails immediately by default, and waits for a leader with whenNoLeader: wait', async () => {
    const members = ['a', 'b'].map((id) => ({ id, address: id }));
    const first = await nodes.open({ id: 'a', bootstrap: { members } });
    expect(await outcome(first.propose(1))).toMatchObject({ code: 'KONTIKI_NOT_LEADER', leader: null });
    const waiting = outcome(first.propose(1, { whenNoLeader: 'wait' }));
    const second = await nodes.open({ id: 'b', bootstrap: { members } });
    const answer = await waiting;
    // Either replica may have won the election.
    if (answer === 1) expect(first.status().role).toBe('leader');
    else expect(answer).toMatchObject({ code: 'KONTIKI_NOT_LEADER', leader: { id: 'b', address: 'b' } });
    expect(second.status().leader).not.toBeNull();
  });
});

describe('a leadership transfer', () => {
  it('makes the named voter the leader, and settles proposals made in the meantime', async () => {
    const { leader, followers } = await nodes.bootstrap(['a', 'b', 'c']);
    const [target] = followers;
    if (target === undefined) throw new Error('no follower');
    await leader.propose(1);
    const transfer = leader.transferLeadership(target.id);
    const meanwhile = outcome(leader.propose(1));
    expect(await transfer).toEqual({ id: target.id, address: target.id });
    expect(target.status().role).toBe('leader');
    const answer = await meanwhile;
    if (answer !== 2) expect(answer).toBeInstanceOf(NotLeader);
    expect(await target.propose(10)).toBe(answer === 2 ? 12 : 11);
  });

  it('picks a follower when no target is named, and does not start if its signal is already aborted', async () => {
    const { leader, followers } = await nodes.bootstrap(['a', 'b', 'c']);
    const nothing = leader.transferLeadership(null, { signal: AbortSignal.abort() });
    await expect(nothing).rejects.toMatchObject({ reason: 'gave-up', outcomeKnown: true });
    await expect(nothing).rejects.toThrow(/the transfer was not started/);
    const next = await leader.transferLeadership();
    expect(followers.map(({ id }) => id)).toContain(next.id);
  });

  it('is refused immediately, with a reason, for an invalid target or on a follower', async () => {
    const { leader, followers } = await nodes.bootstrap(['a', 'b', 'c']);
    const reason = async (node: Node, to?: string): Promise<unknown> => {
      const error = await outcome(node.transferLeadership(to));
      expect(error).toBeInstanceOf(TransferFailed);
      return (error as TransferFailed).reason;
    };
    expect(await reason(leader, leader.id)).toBe('already-leader');
    expect(await reason(leader, 'x')).toBe('not-a-voter');
    for (const follower of followers) expect(await reason(follower, leader.id)).toBe('not-leader');
    expect(leader.status().role).toBe('leader');
  });

  it('to a stopped replica times out, and the leader remains the leader', async () => {
    const { leader, followers } = await nodes.bootstrap(['a', 'b', 'c']);
    const [gone] = followers;
    if (gone === undefined) throw new Error('no follower');
    await gone.close();
    await leader.propose(1);
    const transfer = outcome(leader.transferLeadership(gone.id));
    const held = leader.propose(1);
    expect(await transfer).toMatchObject({
      code: 'KONTIKI_TRANSFER_FAILED',
      reason: 'timed-out',
      outcomeKnown: false,
    });
    expect(await held).toBe(2);
    expect(leader.status().role).toBe('leader');
  });

  it('happens automatically when the leader is closed', async () => {
    const { leader, followers } = await nodes.bootstrap(['a', 'b', 'c']);
    await leader.propose(1);
    const reasons: string[] = [];
    for (const node of followers) node.on('role-changed', ({ reason }) => reasons.push(reason));
    const closing = leader.close();
    expect(await outcome(leader.propose(1))).toBeInstanceOf(Closed);
    await closing;
    const next = await electedAmong(followers);
    expect(await next.propose(1)).toBe(2);
    expect(reasons).toContain(`leadership transfer from ${leader.id}`);
  });

  it('that is in progress keeps its target when the leader is closed', async () => {
    const { leader, followers } = await nodes.bootstrap(['a', 'b', 'c']);
    await leader.propose(1);
    // Choose a target that the leader would not pick by itself.
    const target = followers.at(-1);
    if (target === undefined) throw new Error('no follower');
    const campaigns: string[] = [];
    target.on('role-changed', ({ role, reason }) => campaigns.push(`${role}: ${reason}`));
    const transfer = outcome(leader.transferLeadership(target.id));
    await leader.close();
    await transfer;
    await eventually(() => (followers.some((node) => node.status().role === 'leader') ? true : undefined));
    expect(campaigns).toContain(`candidate: leadership transfer from ${leader.id}`);
  });
});

describe('stepping down', () => {
  it('lets another replica become the leader', async () => {
    const { leader, followers } = await nodes.bootstrap(['a', 'b', 'c']);
    leader.stepDown();
    expect(leader.status().role).toBe('follower');
    const next = await electedAmong(followers);
    expect(() => leader.stepDown()).toThrow(NotLeader);
    expect(await next.propose(1)).toBe(1);
  });

  it('is refused on the only voter', async () => {
    const { leader } = await nodes.bootstrap(['a']);
    expect(() => leader.stepDown()).toThrow(StepDownRefused);
    expect(await leader.propose(1)).toBe(1);
  });
});

describe('a stalled leader', () => {
  it('transfers leadership when its disk hangs, and catches up once the disk responds', async () => {
    const disks = new Map(['a', 'b', 'c'].map((id) => [id, new HeldStorage()]));
    const { leader, followers } = await nodes.bootstrap([...disks.keys()], (id) => ({
      storageStallMs: 300,
      storage: disks.get(id) ?? new HeldStorage(),
    }));
    const disk = disks.get(leader.id) ?? new HeldStorage();
    await leader.propose(1);
    const stalled: unknown[] = [];
    leader.on('stalled', (event) => stalled.push(event.what));
    disk.holding = true;
    // The followers commit the entry without the leader's disk.
    expect(await leader.propose(1)).toBe(2);
    // Block the process for so long that every core distrusts its clock. Acknowledged commands must survive
    // this.
    blockEventLoop(700);
    const next = await electedAmong(followers);
    expect(stalled).toEqual(['storage']);
    expect(await next.propose(1)).toBe(3);
    const answered = new Promise((resolve) => leader.once('stall-ended', resolve));
    disk.releaseAll();
    await answered;
    await eventually(() => (leader.status().appliedIndex === next.status().appliedIndex ? true : undefined));
  });

  it('transfers leadership when apply() hangs, and the other replicas keep serving', async () => {
    const release: (() => void)[] = [];
    class Sticky extends Total {
      sticks = false;
      override apply(amount: number): number {
        if (amount !== 7 || !this.sticks) return super.apply(amount);
        // The parent class declares a number, but the node also accepts a promise.
        return new Promise<number>((resolve) =>
          release.push(() => resolve(super.apply(amount))),
        ) as unknown as number;
      }
    }
    const machines = new Map<string, Sticky>();
    const { leader, followers } = await nodes.bootstrap(['a', 'b', 'c'], (id) => {
      const machine = new Sticky();
      machines.set(id, machine);
      return { applyStallMs: 300, stateMachine: machine };
    });
    await leader.propose(1);
    const machine = machines.get(leader.id);
    if (machine === undefined) throw new Error('no machine');
    machine.sticks = true;
    const stuck = outcome(leader.propose(7));
    const next = await electedAmong(followers);
    expect(await next.propose(1)).toBe(9);
    expect(leader.status().role).toBe('follower');
    for (const resolve of release.splice(0)) resolve();
    expect(await stuck).toBe(8);
    await eventually(() => (leader.status().appliedIndex === next.status().appliedIndex ? true : undefined));
  });
});

function blockEventLoop(ms: number): void {
  const until = performance.now() + ms;
  while (performance.now() < until);
}
