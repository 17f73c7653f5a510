import { createRequire } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import * as kontiki from '../../src/index.ts';
import { start } from '../../src/service/index.ts';
import { temporaryFolder } from '../support/folders.ts';

const otherCopy = createRequire(import.meta.url)('../../dist/bundle/index.js');

async function standalone(options = {}) {
  const logger = { info() {}, warn: vi.fn(), error: vi.fn() };
  const service = await start({
    directory: temporaryFolder(),
    allowStandalone: true,
    thread: 'main',
    logger,
    ...options,
  });
  onTestFinished(() => service.close());
  const metric = async (name, group = 'default') =>
    (await service.metrics.nodes()).find((node) => node.group === group).metrics()[name];
  return { service, logger, metric };
}

const throwing = (error) => ({
  machine: () => ({
    stateMachine: {
      apply(number) {
        if (number < 0) throw error;
        return number;
      },
      query() {},
    },
  }),
});

it('stores text that begins with a byte order mark, and a refused key fails only its own put', async () => {
  const { kv } = (await standalone()).service;
  const text = `\uFEFF${'name,amount\n'.repeat(10)}`;
  // The first rounds let the coordinator learn that it may send puts together.
  for (let round = 0; round < 20; round += 1) {
    const puts = Array.from({ length: 20 }, async (_, at) => kv.put(at === 7 ? text : `k${at}`, text));
    const failed = (await Promise.allSettled(puts)).flatMap(({ reason }, at) =>
      reason ? [[at, reason.name]] : [],
    );
    expect(failed).toEqual([[7, 'ValueRefused']]);
  }
  expect((await kv.get('k8')).value).toBe(text);
});

it('recognizes the errors of another copy of Kontiki', async () => {
  const refusal = new otherCopy.CommandRefused('negative');
  expect(otherCopy.CommandRefused).not.toBe(kontiki.CommandRefused);
  class OutOfStock extends kontiki.CommandRefused {}
  const types = [kontiki.CommandRefused, kontiki.KontikiError, kontiki.Closed, OutOfStock];
  expect(types.map((type) => refusal instanceof type)).toEqual([true, true, false, false]);
  const { service } = await standalone({ module: throwing(refusal) });
  await expect(service.machine().propose(-1)).rejects.toMatchObject({ name: 'CommandRefused' });
  expect(await service.machine().propose(1)).toBe(1);
});

it('with isolate, a state machine that throws stops only its group, also after a restart', async () => {
  const options = {
    directory: temporaryFolder(),
    module: throwing(new Error('a bug')),
    onGroupFailure: 'isolate',
  };
  for (const isRestart of [false, true]) {
    const { service, logger, metric } = await standalone(options);
    if (!isRestart)
      await expect(service.machine().propose(-1)).rejects.toMatchObject({ outcomeKnown: false });
    await vi.waitFor(
      () => expect(logger.error.mock.calls.join()).toMatch(/group machine has stopped.*a bug/),
      10_000,
    );
    await expect(service.machine().propose(1)).rejects.toThrow(/was stopped.*a bug/);
    await service.kv.put('key', 1);
    expect(await service.readiness()).toMatchObject({ ok: true });
    expect([await metric('raft_running', 'machine'), await metric('raft_running')]).toEqual([0, 1]);
    await service.close();
  }
});

it('with isolate, an invalid setting still fails the start', async () => {
  const starting = standalone({ sql: { driver: 'no-such-driver' }, onGroupFailure: 'isolate' });
  await expect(starting).rejects.toMatchObject({ name: 'InvalidOptions' });
});

it('refuses puts before the store fills a small heap, and accepts them again after a deletion', async () => {
  const { service, logger, metric } = await standalone({
    thread: 'worker',
    resourceLimits: { maxOldGenerationSizeMb: 64 },
  });
  const fill = async () => {
    for (let page = 0; page < 400; page += 1) await service.kv.put(`pages/${page}`, 'x'.repeat(250_000));
  };
  await expect(fill()).rejects.toMatchObject({ reason: 'store-full', outcomeKnown: true });
  expect(await metric('raft_short_of_memory')).toBe(1);
  expect(logger.warn.mock.calls.join()).toContain('is short of memory');
  expect(await service.locks.request('lock', () => 'held')).toBe('held');
  for (let page = 0; page < 5; page += 1) await service.kv.delete(`pages/${page}`);
  await service.kv.put('key', 1);
  expect(await metric('raft_short_of_memory')).toBe(0);
});
