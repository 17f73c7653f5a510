import { defineStateMachine, table } from 'kontiki';
import { fc, simulate, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';

describe.each(['writes', 'commands'])('with replicate: %s', (replicate) => {
  const reminders = (delayOf, versions = {}) =>
    defineStateMachine({
      replicate,
      tables: { notes: table((note) => note.id) },
      commands: {
        remind(db, id, { timers, stamp }) {
          timers.set('ring', String(db.notes.put({ id }).id), delayOf(stamp.time));
        },
      },
      timers: { ring() {} },
      queries: { size: (db) => db.notes.size },
      versions,
    });
  const generators = { commands: { remind: fc.nat(5) }, queries: { size: fc.constant(undefined) }, runs: 0 };

  it.each([
    ['a timestamp', (now) => now + 500, 1],
    ['a delay', () => 500, 0],
  ])('underFaults and simulate fail only for a timestamp: %s', async (_, delayOf, count) => {
    const stateMachine = reminders(delayOf);
    const script = async (cluster) => void (await stateMachine.bind(cluster.client()).remind(1));
    const tests = [
      () => underFaults({ stateMachine, ...generators }),
      () => simulate({ stateMachine, runs: 1 }, script),
    ];
    for (const test of tests) {
      if (count > 0) await expect(test()).rejects.toThrow('looks like a timestamp');
      else expect(await test()).not.toHaveProperty('warnings');
    }
    if (replicate === 'commands') await underFaults({ stateMachine, ...generators, gaps: ['ring'] });
  });

  it('underFaults fails for a loop that outlives its migration', async () => {
    const touch = async (db) => {
      for await (const note of db.notes) db.notes.put(note);
    };
    const stateMachine = reminders(() => 500, { 2: { migrate: (db) => void touch(db) } });
    const test = underFaults({ previous: reminders(() => 500), stateMachine, ...generators });
    await expect(test).rejects.toThrow('a loop over the table notes was still running');
  });
});
