import { memoryStorage } from 'kontiki/storage';
import { storageConformance } from 'kontiki/storage/conformance';
import { expect, it } from 'vitest';

/** Runs the cases with this text in their names, on a memory storage whose instances `change` has altered. */
async function runCases(text, change) {
  const cases = [];
  const hooks = { describe: (_, body) => body(), it: (name, run) => name.includes(text) && cases.push(run) };
  storageConformance(hooks, 'changed', async () => {
    const inner = memoryStorage();
    const open = async (request) => {
      const instance = await inner.open(request);
      const changed = change(instance);
      const get = (_, name) => changed[name] ?? instance[name]?.bind?.(instance) ?? instance[name];
      return new Proxy({}, { get });
    };
    return { storage: () => ({ open }), dispose: async () => {} };
  });
  expect(cases).not.toEqual([]);
  for (const run of cases) await run();
}

const withStats = (fields) => (instance) => ({ stats: () => ({ ...instance.stats(), ...fields }) });

it('a synchronous storage, which never has a pending write, passes', () =>
  runCases('in `stats`', withStats({ pendingWrites: 0 })));

it('a storage whose identity has no prototype, as the row of a driver, passes', () =>
  runCases('same incarnation', ({ identity }) => ({ identity: { __proto__: null, ...identity } })));

it('a failure names the rule and the value', async () => {
  await expect(runCases('in `stats`', withStats({ pendingWrites: 1 }))).rejects.toThrow(
    'broken rule: a storage counts writes, syncs, blocks and bytes in `stats`. `pendingWrites` once all writes are durable is 1, but must be 0',
  );
});
