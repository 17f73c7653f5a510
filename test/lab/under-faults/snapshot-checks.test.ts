import { expect, it } from 'vitest';
import { fc } from '../../../lab/index.ts';
import { decodeItems, encodeItems } from '../../../src/index.ts';
import { briefly } from './briefly.ts';
import { optionsOf, type TypicalBug, typicalBugs } from './typical-bugs.ts';

function brief(name: string): ReturnType<typeof optionsOf> {
  return {
    ...optionsOf(typicalBugs.find((bug) => bug.name.includes(name)) as TypicalBug, true),
    runs: 0,
  };
}

it('a query is blamed for an entry that it creates, even if a command after the snapshot hides that', async () => {
  let count = 0;
  const commands = fc.nat().map(() => ({ user: ++count > 5 ? 'zoe' : 'ada', amount: 1 }) as never);
  const options = { ...brief('missing account'), commands, queries: fc.constant('zoe' as never), seed: 1 };
  await expect(briefly(options)).rejects.toMatchObject({ kind: 'query-changes' });
});

it('the long test case takes its snapshot late, and can be replayed', async () => {
  await expect(briefly({ ...brief('archive'), replay: 'long:1' })).rejects.toThrow(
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
  await expect(briefly({ stateMachine, commands: fc.constant(1), seed: 1 })).rejects.toThrow(
    /read late.*In apply\(\), copy the item and replace it/s,
  );
});
