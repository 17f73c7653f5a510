import { expect, it } from 'vitest';
import { hooks, snapshotPolicy } from '../../../src/index.ts';
import { gate } from '../../support/waiting.ts';
import { Ledger, Ledgers, ones } from './ledgers.ts';

it('commands continue during a concurrent digest, and later snapshots do not start another', () => {
  const [finished, finish] = gate();
  const begun: string[] = [];
  const cluster = new Ledgers((id) => {
    const machine = new Ledger();
    const digest = (): Promise<string> => {
      const total = String(machine.total);
      begun.push(id);
      return finished.then(() => total);
    };
    return Object.assign(machine, { [hooks]: { digest, digestIsConcurrent: true } });
  });
  return cluster.run({ snapshots: snapshotPolicy({ entries: 10 }) }, async (leader) => {
    await cluster.write(...ones(35));
    expect(begun.sort()).toEqual(['n1', 'n2', 'n3']);
    finish();
    expect((await leader.checkConsistency()).verdict).toBe('agreed');
    expect(cluster.alarms).toEqual([]);
  });
});
