import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { Closed, hooks, OutcomeUnknown, type TimedMeta } from 'kontiki';
import { underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { JobQueue } from '../../examples/queue/job-queue.ts';
import type { Claim, Command, Query } from '../../examples/queue/protocol.ts';
import { gate } from '../support/waiting.ts';
import { LEASE_MS, QueueWorld } from './queue-cluster.ts';

/** Allows for the lateness of a timer and the commits after it, in simulated time. */
const SLACK_MS = 150;
const BACKOFF_MS = 1000;

describe('the job queue', () => {
  it('delivers jobs in the order in which they become ready, and delayed ones not early', async () => {
    const cluster = await QueueWorld.ready();
    const addedAt = cluster.nowMs;
    const delayed = await cluster.add({ delayMs: 2000 });
    const ids = [await cluster.add(), await cluster.add(), delayed];
    cluster.worker(cluster.follower.id);
    for (const number of [1, 2, 3]) (await cluster.run(number)).succeed();
    await cluster.sleep(100);
    expect(cluster.runs.map(({ id }) => id)).toEqual(ids);
    expect(cluster.runs[2]?.startedAt).toBeGreaterThanOrEqual(addedAt + 2000);
    expect(await cluster.job(delayed)).toBeNull();
    expect(cluster.leader.status().timers?.pending).toBe(0);
  });

  it('retries with a doubling, bounded backoff, and keeps a dead letter until it is retried', async () => {
    const cluster = await QueueWorld.ready();
    await cluster.propose({ type: 'configure', settings: { attemptsMax: 4, backoffMaxMs: 3000 } });
    const id = await cluster.add();
    cluster.worker('w1');
    for (const [at, backoffMs] of [1000, 2000, 3000].entries()) {
      (await cluster.run(at + 1)).fail(new Error('no'));
      const failedAt = cluster.nowMs;
      const waitedMs = (await cluster.run(at + 2)).startedAt - failedAt;
      expect(waitedMs).toBeGreaterThanOrEqual(backoffMs);
      expect(waitedMs).toBeLessThan(backoffMs + SLACK_MS);
    }
    (await cluster.run(4)).fail(new Error('x'.repeat(1000)));
    await cluster.sleep(10_000);
    const deadLetters = (afterId = 0) => cluster.settle(cluster.leader.read({ type: 'dead', afterId }));
    expect(await deadLetters()).toMatchObject([{ id, attempts: 4, error: 'x'.repeat(256) }]);
    expect(await deadLetters(id)).toEqual([]);
    await cluster.propose({ type: 'retry', id });
    expect(await cluster.run(5)).toMatchObject({ id, attempt: 1 });
    await expect(cluster.propose({ type: 'discard', id })).rejects.toMatchObject({ details: 'not-dead' });
  });

  it('makes a dead letter of a job that crashes every worker, and counts it towards the size bound', async () => {
    const cluster = await QueueWorld.ready();
    await cluster.propose({ type: 'configure', settings: { attemptsMax: 2, jobsMax: 1 } });
    const id = await cluster.add({ key: 'k' });
    for (const number of [1, 2]) {
      const { process } = cluster.worker(`w${number}`);
      await cluster.run(number);
      process.kill();
    }
    await cluster.sleep(LEASE_MS + SLACK_MS);
    expect(await cluster.job(id)).toMatchObject({ state: 'dead', error: 'the claim expired' });
    await expect(cluster.add()).rejects.toMatchObject({ details: 'queue-full' });
    expect(await cluster.propose({ type: 'add', payload: 'q', key: 'k' })).toEqual({ id, isDuplicate: true });
    await cluster.propose({ type: 'discard', id });
    expect(await cluster.add({ key: 'k' })).toBeGreaterThan(id);
  });

  it("expires a crashed worker's claim on time, however often the leader changes", async () => {
    const cluster = await QueueWorld.ready();
    await cluster.add();
    const { process } = cluster.worker('w1');
    const { startedAt } = await cluster.run(1);
    process.kill();
    cluster.worker('w2');
    while (cluster.nowMs < startedAt + LEASE_MS) {
      await cluster.settle(cluster.leader.transferLeadership(cluster.follower.id));
      await cluster.sleep(400);
    }
    const waitedMs = (await cluster.run(2)).startedAt - startedAt;
    expect(waitedMs).toBeGreaterThanOrEqual(LEASE_MS + BACKOFF_MS - 10);
    expect(waitedMs).toBeLessThan(LEASE_MS + BACKOFF_MS + SLACK_MS);
  });

  it('refuses invalid commands and oversized payloads, and keeps running', async () => {
    const cluster = await QueueWorld.ready();
    const invalid = [
      null,
      { type: 'add' },
      { type: 'add', payload: '', delayMs: Number.NaN },
      { type: 'add', payload: '', key: 'k'.repeat(257) },
      { type: 'claim', leaseMs: 0 },
      { type: 'renew', id: 1, token: 1 },
      { type: 'fail', id: 1, token: 1 },
      { type: 'configure', settings: { jobMax: 1 } },
      { type: 'configure', settings: { backoffMs: '1' } },
    ];
    for (const command of invalid)
      await expect(cluster.propose(command as Command)).rejects.toMatchObject({ details: 'invalid' });
    const payload = 'é'.repeat(8192);
    await expect(cluster.add({ payload: `${payload}.` })).rejects.toMatchObject({
      details: 'payload-too-large',
    });
    await cluster.add({ payload });
  });

  it('voids claims in a restored cluster, and does not repeat tokens that the backup lacks', () => {
    const timers = { set: () => {}, cancel: () => {} };
    const meta: TimedMeta = { index: 1, term: 1, time: 0, timers, emit: () => 0 };
    const [original, restored] = [new JobQueue(), new JobQueue()];
    const claim = (queue: JobQueue): Claim => {
      queue.apply({ type: 'add', payload: '' }, meta);
      return queue.apply({ type: 'claim', leaseMs: 1 }, meta) as Claim;
    };
    const { id, token } = claim(restored);
    const lost = [claim(original), claim(original), claim(original)];
    restored[hooks].clusterChanged?.(meta);
    for (const stale of [token, null as never])
      expect(() => restored.apply({ type: 'complete', id, token: stale }, meta)).toThrow('has ended');
    expect(claim(restored).token).toBeGreaterThan(Math.max(...lost.map(({ token }) => token)));
  });

  it('keeps its replicas equal and its size bounded under faults', async () => {
    const serial = fc.integer({ min: 1, max: 6 });
    const leaseMs = fc.constantFrom(1, 500);
    const type = <Type extends string>(...types: Type[]) => fc.constantFrom(...types);
    const commands: fc.Arbitrary<Command> = fc.oneof(
      fc.record(
        { type: type('add'), payload: type('', 'é\n'), delayMs: fc.nat(300), key: type('a', 'b') },
        { requiredKeys: ['type', 'payload'] },
      ),
      fc.record({ type: type('claim'), leaseMs }),
      fc.record({
        type: type('renew', 'complete', 'fail'),
        id: serial,
        token: serial,
        leaseMs,
        error: type('no'),
      }),
      fc.record({ type: type('retry', 'discard'), id: serial }),
      fc.constant({ type: 'configure', settings: { attemptsMax: 2, backoffMs: 10 } } as const),
    );
    await underFaults({
      stateMachine: () =>
        Object.assign(new JobQueue(), { settings: { ...new JobQueue().settings, jobsMax: 4 } }),
      commands,
      queries: fc.record({ type: type('job', 'counts', 'dead'), id: serial }) as fc.Arbitrary<Query>,
      invariant: ({ jobs, ready, idsByKey }) => {
        const all = [...jobs.values()];
        expect(all.length).toBeLessThanOrEqual(4);
        expect(ready).toEqual(new Set(all.filter(({ state }) => state === 'ready').map(({ id }) => id)));
        expect(idsByKey.size).toBe(all.filter(({ key }) => key !== null).length);
      },
      seed: 1,
      runs: 2,
      timeMs: 2000,
    });
  });
});

describe('a worker', () => {
  it('keeps a job for many leases, also while the leader is paused and replaced', async () => {
    const cluster = await QueueWorld.ready();
    const id = await cluster.add();
    cluster.worker('w1');
    cluster.worker('w2');
    const run = await cluster.run(1);
    await cluster.sleep(LEASE_MS);
    const resume = cluster.world.machine(cluster.leader.id).pause();
    await cluster.sleep(2 * LEASE_MS);
    resume();
    await cluster.sleep(2 * LEASE_MS);
    expect(run.abortedAt).toBeUndefined();
    run.succeed();
    await cluster.sleep(100);
    expect([cluster.runs.length, await cluster.job(id)]).toEqual([1, null]);
  });

  it('aborts its handler before the retry starts if it is cut off, even with a slow clock', async () => {
    const cluster = await QueueWorld.ready();
    await cluster.propose({ type: 'configure', settings: { backoffMs: 1 } });
    await cluster.add();
    cluster.world.machine('w1').clock.setRate(950);
    for (const id of cluster.ids) cluster.world.machine(id).clock.setRate(1050);
    // The answers arrive late, so a deadline that counted from an answer would be too late.
    cluster.intercept = async (command, send) => {
      const result = await send();
      if (command.type === 'renew')
        await new Promise<void>((resolve) => process.schedule(500_000, 'answer', 'timer', resolve));
      return result;
    };
    const { process } = cluster.worker('w1');
    const first = await cluster.run(1);
    cluster.worker('w2');
    await cluster.sleep(LEASE_MS);
    cluster.isolate('w1');
    const second = await cluster.run(2);
    expect(first.abortedAt).toBeLessThan(second.startedAt);
  });

  it('cannot complete a job that passed to another worker while its event loop was blocked', async () => {
    const cluster = await QueueWorld.ready();
    const id = await cluster.add();
    const { process } = cluster.worker('w1');
    const first = await cluster.run(1);
    process.pause();
    cluster.worker('w2');
    const second = await cluster.run(2);
    process.resume();
    first.succeed();
    await cluster.sleep(1000);
    expect(first.abortedAt).toBeDefined();
    expect(second.token).toBeGreaterThan(first.token);
    for (const type of ['renew', 'complete', 'fail'] as const) {
      const command = { type, id, token: first.token, leaseMs: 1, error: '' };
      await expect(cluster.propose(command)).rejects.toMatchObject({ details: 'stale-token' });
    }
    expect(await cluster.job(id)).toMatchObject({ state: 'claimed', token: second.token });
  });

  it('does not start a job whose claim expired before the answer arrived', async () => {
    const cluster = await QueueWorld.ready();
    await cluster.add();
    const [delivered, deliver] = gate();
    cluster.intercept = (_command, send) => send().finally(() => delivered);
    cluster.worker('w1');
    await cluster.sleep(LEASE_MS + SLACK_MS);
    deliver();
    expect(await cluster.run(1)).toMatchObject({ attempt: 2 });
  });

  it('repeats a completion whose outcome is unknown, instead of running the job again', async () => {
    const cluster = await QueueWorld.ready();
    const id = await cluster.add();
    let losses = 0;
    cluster.intercept = (command, send) =>
      command.type === 'complete' && losses++ < 2
        ? Promise.reject(new OutcomeUnknown('the leader was lost'))
        : send();
    cluster.worker('w1');
    (await cluster.run(1)).succeed();
    await cluster.sleep(2 * LEASE_MS);
    expect([cluster.runs.length, await cluster.job(id)]).toEqual([1, null]);
  });

  it('appends nothing while it is idle, and finishes its job before it stops', async () => {
    const cluster = await QueueWorld.ready();
    const { stopping, ended } = cluster.worker('w1');
    await cluster.sleep(500);
    const { commitIndex } = cluster.leader.status();
    await cluster.sleep(2 * LEASE_MS);
    expect(cluster.leader.status().commitIndex).toBe(commitIndex);
    const ids = [await cluster.add(), await cluster.add()];
    const run = await cluster.run(1);
    stopping.abort();
    await cluster.sleep(2 * LEASE_MS);
    run.succeed();
    expect(await cluster.settle(ended)).toBeNull();
    expect(await cluster.job(run.id)).toBeNull();
    expect(await cluster.job(ids[1] as number)).toMatchObject({ state: 'ready', attempts: 0 });
  });

  it('aborts its handler and rejects when its node is closed', async () => {
    const cluster = await QueueWorld.ready();
    await cluster.add();
    const node = cluster.follower;
    const { ended } = cluster.worker(node.id);
    const run = await cluster.run(1);
    await cluster.settle(node.close());
    await cluster.until(() => run.abortedAt !== undefined);
    run.fail(new Error('aborted'));
    expect(await cluster.settle(ended)).toBeInstanceOf(Closed);
  });
});

it('the demonstration of the queue sends two mails and gives up on one', async () => {
  const main = fileURLToPath(new URL('../../dist/examples/queue/main.js', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [main]);
  for (const line of ['sent to ada@', 'sent to bob@', 'gave up on nowhere after 3 attempts'])
    expect(stdout).toContain(line);
});
