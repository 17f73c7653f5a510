import { describe, expect, it } from 'vitest';
import { memberAddCommand, memberRemoveCommand } from '../../../../cli/operate/cluster/member.ts';
import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import { memoryStorage, type Storage } from '../../../../src/storage/index.ts';
import { DigestedLedger } from '../../../node/consistency/ledgers.ts';
import { Operator } from './operator.ts';

/** Plays a script that can fill the members' disks. */
function playWithDisks(script: (operator: Operator, fill: (id: string) => void) => Promise<void>) {
  const requests = new Map<string, Parameters<Storage['open']>[0]>();
  const full = {
    directory: '/data',
    freeBytes: 9e5,
    reserveBytes: 1e6,
    enoughBytes: 2e6,
    nearlyFull: true,
  };
  const storageOf = (id: string): Storage => ({
    open: (request) => {
      requests.set(id, request);
      return memoryStorage().open(request);
    },
  });
  return Operator.play(
    (operator) => script(operator, (id) => requests.get(id)?.onSpace?.(full)),
    (id) => ({ storage: storageOf(id) }),
  );
}

async function problemsOf(operator: Operator) {
  const { code, out } = await operator.run(statusCommand, { interval: '2s', json: true });
  return { code, problems: JSON.parse(out).problems };
}

async function refusalToRemove(operator: Operator, id: string) {
  return JSON.parse((await operator.run(memberRemoveCommand, { ids: [id], json: true })).out).error;
}

describe('`status` and the quorum guard agree about a voter', () => {
  it('whose disk is nearly full', () =>
    playWithDisks(async (operator, fill) => {
      const [full = '', healthy = ''] = operator.followers;
      fill(full);
      await operator.cluster.sleep(1000);
      expect(await problemsOf(operator)).toMatchObject({
        code: 1,
        problems: [{ kind: 'disk-nearly-full', member: full }],
      });
      expect(await refusalToRemove(operator, healthy)).toMatchObject({
        reason: 'would-lose-quorum',
        message: expect.stringContaining(`${full} has a nearly full disk`),
      });
      expect(await refusalToRemove(operator, full)).toBeUndefined();
    }));

  it('that has diverged', () => {
    const machines = { a: new DigestedLedger(), b: new DigestedLedger(), c: new DigestedLedger() };
    const machineOf = (id: string) => machines[id as keyof typeof machines];
    return Operator.play(
      async (operator) => {
        const [diverged = '', healthy = ''] = operator.followers;
        await operator.cluster.leader.propose(5);
        await operator.cluster.sleep(200);
        machineOf(diverged).total = 7;
        await operator.cluster.leader.checkConsistency();
        await operator.cluster.sleep(1000);
        expect(await problemsOf(operator)).toMatchObject({
          code: 1,
          problems: [{ kind: 'diverged' }, { kind: 'isolated', member: diverged }],
        });
        expect(await refusalToRemove(operator, healthy)).toMatchObject({
          reason: 'would-lose-quorum',
          message: expect.stringContaining(`${diverged} has diverged`),
        });
        expect(await refusalToRemove(operator, diverged)).toBeUndefined();
      },
      (id) => ({ stateMachine: machineOf(id) }),
    );
  });
});

it('a cluster whose disks are mostly full is only degraded, and can still get members with space', () =>
  playWithDisks(async (operator, fill) => {
    await operator.start('d');
    for (const id of operator.followers) if (id !== 'd') fill(id);
    await operator.cluster.sleep(1000);
    expect((await problemsOf(operator)).code).toBe(1);
    expect(await operator.run(memberAddCommand, { ids: ['d'], timeout: '60s' })).toMatchObject({ code: 0 });
  }));
