import { expect, it } from 'vitest';
import { fc, underFaults } from '../../../lab/index.ts';
import { decodeItems, encodeItems } from '../../../src/index.ts';
import { optionsOf, type TypicalBug, typicalBugs } from './typical-bugs.ts';

/** The first test case, or the replayed one, runs however little time there is. */
function brief(name: string): ReturnType<typeof optionsOf> {
  return {
    ...optionsOf(typicalBugs.find((bug) => bug.name.includes(name)) as TypicalBug, true),
    runs: 0,
    timeMs: 1,
  };
}

it('a query is blamed for an entry that it creates, even if a command after the snapshot hides that', async () => {
  let count = 0;
  const commands = fc.nat().map(() => ({ user: ++count > 5 ? 'zoe' : 'ada', amount: 1 }) as never);
  const options = { ...brief('missing account'), commands, queries: fc.constant('zoe' as never), seed: 1 };
  await expect(underFaults(options)).rejects.toMatchObject({ kind: 'query-changes' });
});

it('the long test case takes its snapshot late, and can be replayed', async () => {
  await expect(underFaults({ ...brief('archive'), replay: 'long:1' })).rejects.toThrow(
    /read late.*replay: 'long:1\//s,
  );
});

it('a state machine that changes an item of encodeItems is told to copy that item', async () => {
  const stateMachine = () => {
    let counters = new Map([['a', { count: 0 }]]);
    return {
      apply: () => ++counters.get('a').count,
      query: () => counters.get('a').count,
      snapshot: () => encodeItems(counters),
      async restore(chunks) {
        counters = await decodeItems(chunks, { into: new Map() });
      },
    };
  };
  await expect(underFaults({ stateMachine, commands: fc.constant(1), seed: 1 })).rejects.toThrow(
    /read late.*In apply\(\), copy the item and replace it/s,
  );
});
