import { expect, it } from 'vitest';
import {
  checkHistory,
  History,
  NotLinearizable,
  registers,
  ScriptFailed,
  simulate,
} from '../../../lab/index.ts';
import { defineStateMachine } from '../../../src/index.ts';

const stateMachine = defineStateMachine({ tables: {}, commands: { touch: () => null }, queries: {} });

/** Two workers share a key. With a cache, each answers a read from its own last write. */
function run(hasCache: boolean): Promise<unknown> {
  return simulate({ stateMachine, runs: 4 }, async (cluster) => {
    const history = new History();
    let written = 0;
    for (let count = 0; count < 2; count += 1) {
      cluster.worker(async ({ kv }) => {
        for (let round = 0; round < 3; round += 1) {
          const value = String(++written);
          await history.record({ op: 'write', key: 'x', value }, () => kv.put('x', value).then(() => null));
          await new Promise((resolve) => setTimeout(resolve, 1000));
          await history.record({ op: 'read', key: 'x' }, async () =>
            hasCache ? value : (await kv.get('x'))?.value,
          );
        }
      });
    }
    await cluster.sleep(20_000);
    checkHistory(history, registers);
    checkHistory(history, { ...registers });
  });
}

it('a history of simulated workers passes under faults', () => run(false));

it('a violation in a script shows its calls, its seed and the line of the check', async () => {
  const error = (await run(true).catch((thrown) => thrown)) as ScriptFailed;
  expect(error).toBeInstanceOf(ScriptFailed);
  expect(error.cause).toBeInstanceOf(NotLinearizable);
  expect(error.message).toMatch(
    /NotLinearizable: these \d calls on key 'x' cannot be put in one order:\n +\|-+\| +\{ op: /,
  );
  expect(error.stack).toContain('in-simulate.long.test');
});
