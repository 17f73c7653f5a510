import { defineStateMachine, table } from 'kontiki';
import { fc, simulate } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';

describe.each(['writes', 'commands'])('with replicated %s', (replicate) => {
  const deployed = {
    replicate,
    tables: { tasks: table((task) => task.id) },
    commands: { touch: (db, id) => db.tasks.get(id).id },
    queries: {},
  };
  const stateMachine = defineStateMachine({
    ...deployed,
    commands: { ...deployed.commands, add: (db, id) => db.tasks.put({ id }) },
    versions: { 2: { commands: ['add'] } },
  });
  const options = { stateMachine, seed: 1, runs: 1 };
  const loading = (input, more = {}) =>
    simulate({ ...options, commands: { add: fc.constant(input) }, ...more }, (cluster) => cluster.sleep(500));
  const misspelled = (db) => db.taks.size;

  it("a script's command may rely on one that only the latest version has", () =>
    simulate(options, async (cluster) => {
      const calls = stateMachine.bind(cluster.client());
      await calls.add(1);
      expect(await calls.touch(1)).toBe(1);
    }));

  it("a load's function must not throw at the latest version, or be asynchronous", async () => {
    await expect(loading(misspelled)).rejects.toThrow('commands.add: the function threw TypeError');
    await expect(loading(async (db) => misspelled(db))).rejects.toThrow('returned a promise');
  });

  it('a load fails the test only if it skips every call of a handler', async () => {
    await expect(loading(() => undefined)).rejects.toThrow(/undecided.*returned undefined/s);
    await expect(loading(misspelled, { previous: defineStateMachine(deployed) })).rejects.toThrow(
      'commands.add: the function threw TypeError',
    );
    expect((await loading((db) => (db.tasks.size === 0 ? 1 : undefined))).warnings).toBeUndefined();
  });
});
