import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CommandRefused, StorageRefused } from 'kontiki';
import { connect } from 'kontiki/client';
import { fc, simulate, underFaults } from 'kontiki/lab';
import { Counter, openCounter } from './counter';

jest.setTimeout(60_000);

it.each(['files', 'level'] as const)('a counter on %s survives a restart', async (backend) => {
  const directory = mkdtempSync(join(tmpdir(), 'counter-'));
  const address = '127.0.0.1:7001';
  for (const total of [5, 10]) {
    const node = await openCounter(directory, address, backend);
    const client = connect({ members: [{ id: 'n1', address }] });
    try {
      expect(await client.propose(5)).toBe(total);
      // The errors of every entry point are instances of the classes that `kontiki` exports.
      await expect(client.propose(-100)).rejects.toBeInstanceOf(CommandRefused);
      const second = openCounter(directory, '127.0.0.1:7002', backend);
      await expect(second).rejects.toBeInstanceOf(StorageRefused);
      await expect(second).rejects.toMatchObject({ reason: 'in-use' });
    } finally {
      await client.close();
      await node.close();
    }
  }
  rmSync(directory, { recursive: true });
});

it('the lab runs the counter under faults', () =>
  underFaults({ stateMachine: () => new Counter(), commands: fc.integer({ min: -3, max: 5 }), runs: 1 }));

it('a script runs under fake timers', async () => {
  jest.useFakeTimers();
  await simulate({ stateMachine: () => new Counter(), runs: 1 }, async (cluster) => {
    const client = cluster.client();
    cluster.inject({ crash: { on: 'all', power: true }, for: '1s' });
    expect(await client.propose(5)).toBe(5);
    await expect(client.propose(-100)).rejects.toBeInstanceOf(CommandRefused);
  }).finally(() => jest.useRealTimers());
});

it('a script that never ends fails under fake timers', async () => {
  jest.useFakeTimers();
  const outcome = simulate({ stateMachine: () => new Counter(), replicas: 1, timeMs: 1 }, async (cluster) => {
    while (true) await cluster.sleep(1000);
  }).finally(() => jest.useRealTimers());
  await expect(outcome).rejects.toThrow('endless loop');
});
