import { describe, expect, it } from 'vitest';
import type { StorageIdentity, StorageInstance } from '../../../../src/storage/contract.ts';
import type { Storage } from '../../../../src/storage/index.ts';
import { type BackendName, crashAtEveryEvent, Machine } from '../machine.ts';
import { areEmpty, fill } from './filled-storage.ts';

const groups = ['a', 'b'];

async function isIntact(instance: StorageInstance): Promise<boolean> {
  for (const group of groups) {
    const { recovered } = await instance.openLog(group);
    const { hardState, floor, lastIndex } = recovered;
    const found = [hardState.term, hardState.votedFor?.id, floor.index, lastIndex];
    if (JSON.stringify(found) !== '[5,"n2",1,3]') return false;
    if ((await instance.snapshots(group).latest())?.index !== 2) return false;
  }
  return instance.identity.clusterId === '00000000000000aa';
}

const isEmpty = async (instance: StorageInstance): Promise<boolean> =>
  (await areEmpty(instance, groups)) && instance.identity.clusterId === null;

describe.each(['files', 'level'] as const)(
  'a crash while a storage of the %s backend is being wiped',
  (backend: BackendName) => {
    it('leaves either the old storage intact or a new, empty one', async () => {
      const seen = new Map<string, number>();
      await crashAtEveryEvent(async (events) => {
        const machine = new Machine({ seed: 1000 + events, backend });
        const power = events % 3 > 0;
        let old: StorageIdentity | undefined;
        await machine.runProcess(
          async (storage) => {
            old = await fill(storage, groups);
          },
          { power },
        );
        const forget = old?.incarnation ?? '';
        let reported: StorageIdentity | undefined;
        const ended = await machine.runProcess(
          async (storage) => {
            const { identity } = await storage.open({ id: 'n1', forget });
            reported = identity;
          },
          { events, power },
        );
        // The next open may crash too. It does not pass `forget`.
        const secondStop = machine.simulation.random.stream('second stop').integer(0, 120);
        const remember = async (storage: Storage): Promise<void> => {
          const { identity } = await storage.open({ id: 'n1' });
          if (identity.incarnation !== forget) reported ??= identity;
        };
        await machine.runProcess(remember, { events: secondStop, power });
        await machine.runProcess(
          async (storage) => {
            const instance = await storage.open({ id: 'n1' });
            const { incarnation, boot } = instance.identity;
            const isOld = incarnation === forget;
            if (isOld && reported !== undefined)
              throw new Error('the old incarnation came back after the new one was reported');
            if (reported !== undefined && reported.incarnation !== incarnation)
              throw new Error('a third incarnation appeared');
            if (reported !== undefined && reported.boot >= boot)
              throw new Error(`boot number ${boot} was reused`);
            const isRight = isOld ? await isIntact(instance) : await isEmpty(instance);
            if (!isRight)
              throw new Error(`${isOld ? 'the old' : 'the new'} storage has a mix of old and wiped data`);
            seen.set(isOld ? 'old' : 'new', (seen.get(isOld ? 'old' : 'new') ?? 0) + 1);
          },
          { power: true },
        );
        // Passing `forget` again must end with a wiped storage, however many attempts came before.
        await machine.runProcess(
          async (storage) => {
            const instance = await storage.open({ id: 'n1', forget });
            if (instance.identity.incarnation === forget || !(await isEmpty(instance)))
              throw new Error('the storage was not wiped');
          },
          { power: true },
        );
        return ended;
      });
      expect(seen.get('old')).toBeGreaterThan(2);
      expect(seen.get('new')).toBeGreaterThan(20);
    });
  },
);
