import { expect, it } from 'vitest';
import { cell, defineStateMachine } from '../../../src/index.ts';
import { deploy } from '../cluster.ts';
import { office, play, refusal } from './office.ts';

const machine = office();

it('a lease lasts while it is renewed, and its disposal releases what it holds', () =>
  play(machine, async ({ cluster, api }) => {
    const lease = await machine.lease(cluster.follower, { ttlMs: 1000 });
    expect(await machine.bind(lease).take('a')).toMatchObject({ lease: lease.id });
    expect(await api.note('plain')).toMatchObject({ lease: null });
    await cluster.sleep(5000);
    expect([lease.signal.aborted, await api.shards()]).toMatchObject([false, [{ id: 'a' }]]);

    await lease[Symbol.asyncDispose]();
    expect([lease.signal.reason.reason, await api.shards()]).toEqual(['revoked', []]);
    await expect(machine.bind(lease).take('a')).rejects.toMatchObject(refusal('lease-lost'));
    await expect(machine.bind(lease).shards()).rejects.toMatchObject(refusal('lease-lost'));
  }));

it('the signal aborts before the release, and the leader refuses a late command without using up its key', () =>
  play(machine, async ({ cluster, api, client }) => {
    const holder = await client();
    const lease = await machine.lease(holder, { ttlMs: 1000 });
    await machine.bind(lease).take('a');
    holder.isCut = true;
    await machine
      .bind(lease)
      .take('b', { idempotencyKey: 'k' })
      .catch(() => {});
    const late = holder.calls.at(-1);
    await cluster.until(() => lease.signal.aborted);
    expect(await api.shards()).toHaveLength(1);
    await cluster.sleep(500);
    expect(await api.shards()).toEqual([]);

    await expect(holder.inner.propose(late)).rejects.toMatchObject(refusal('lease-lost'));
    await using next = await machine.lease(cluster.leader);
    expect(await machine.bind(next).take('b', { idempotencyKey: 'k' })).toMatchObject({ lease: next.id });
    expect(next.id).toBeGreaterThan(lease.id);
  }));

it('a signal that was read before a block of the event loop has aborted right after it', () =>
  play(machine, async ({ client }) => {
    const holder = await client();
    const { signal } = await machine.lease(holder, { ttlMs: 1000 });
    holder.blockedMs += 500;
    expect(signal.aborted).toBe(false);
    holder.blockedMs += 500;
    expect(() => signal.throwIfAborted()).toThrow('was not renewed in time');
  }));

it('`leaseEnded` runs again after a refusal, and waits for a leader that has it', () =>
  play(machine, async ({ cluster, api }) => {
    await api.breaks(true);
    const lease = await machine.lease(cluster.leader, { ttlMs: 200 });
    await machine.bind(lease).take('a');
    await lease[Symbol.asyncDispose]();
    await cluster.sleep(1000);
    expect(cluster.leader.status().definition.failingTimers.example.message).toContain('not now');

    await deploy(cluster, office({}, { leaseEnded: undefined }));
    await api.breaks(false);
    await cluster.sleep(20_000);
    expect(await api.shards()).toHaveLength(1);
    await deploy(cluster, machine);
    await cluster.sleep(60_000);
    expect(await api.shards()).toEqual([]);
    expect(cluster.leader.status().definition.failingTimers).toBeUndefined();
  }));

it('a named caller can use only its own leases, and needs a grant that writes', () =>
  play(machine, async ({ client }) => {
    const owner = await client(['call:take']);
    await using lease = await machine.lease(owner);
    await machine.bind(lease).take('a');
    const call = owner.calls.at(-1);
    const other = await client(['call:take']);
    await expect(other.propose(call)).rejects.toMatchObject(refusal('lease-lost'));
    expect((await other.propose([3, '#lease', ['revoke', [lease.id]]]))[1]).toEqual([lease.id]);
    await expect(machine.lease(await client(['call:shards']))).rejects.toMatchObject({
      reason: 'not-allowed',
    });
  }));

it('a client keeps nothing for the wrappers whose leases and workers have ended', () =>
  play(machine, async ({ cluster, client, work }) => {
    const { inner } = await client();
    const { beforeClose } = inner[Symbol.for('kontiki.home')];
    const wrapper = () =>
      new Proxy(inner, {
        get: (target, name) =>
          typeof target[name] === 'function' ? target[name].bind(target) : target[name],
      });
    const [lease, worker] = [await machine.lease(wrapper()), work(wrapper(), () => {})];
    await cluster.sleep(100);
    expect(beforeClose.size).toBe(2);
    await Promise.all([lease.revoke(), worker.close()]);
    expect(beforeClose.size).toBe(0);
  }));

it('tokens rise with every handler, also through an election', () =>
  play(machine, async ({ cluster, api }) => {
    const tokens = [(await api.note(1)).token, (await api.note(2)).token];
    await cluster.stop(cluster.leader.id);
    tokens.push((await api.note(3)).token);
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    expect(tokens.every(Number.isSafeInteger)).toBe(true);
  }));

it('replayed commands have neither tokens nor leases, and may still copy their `meta`', () => {
  const replayed = defineStateMachine({
    replicate: 'commands',
    tables: { total: cell(0) },
    commands: { token: (_db, _, meta) => meta.token, copy: (_db, _, meta) => Object.keys({ ...meta }) },
  });
  return play(replayed, async ({ cluster, api }) => {
    await expect(api.token()).rejects.toMatchObject(refusal('needs-writes'));
    expect(await api.copy()).not.toContain('token');
    await expect(replayed.lease(cluster.leader)).rejects.toThrow("needs `replicate: 'writes'`");
    expect(() => office({}, { replicate: 'commands' })).toThrow(
      /the queue mail needs.*leaseEnded: it needs/s,
    );
  });
});

it('a lease is no target for another lease, whose fence it would replace', () =>
  play(machine, async ({ client }) => {
    await using lease = await machine.lease(await client());
    await expect(machine.lease(lease)).rejects.toThrow('but found a lease');
  }));

it('a lease ends at once when its client or its node closes', () =>
  play(machine, async ({ cluster, client }) => {
    for (const target of [(await client()).inner, cluster.follower]) {
      const { signal } = await machine.lease(target, { ttlMs: 600_000 });
      await target.close();
      expect(signal.reason).toMatchObject({ name: 'LeaseLost', reason: 'closed' });
    }
  }));
