// Failing tests that run on any release. saved-replays.json has the results of `replayed` on 0.7.0.
import { z } from 'zod';

/** Without a cluster, the log has only commands, and its time is a multiple of 10 ms. */
function optionsOf({ cell, defineStateMachine }, fc, { kind, limit, needsCluster }) {
  const amount = fc.integer({ min: -20, max: 99 });
  if (kind === 'hand-written') {
    const stateMachine = () => ({
      total: 0,
      count: 0,
      apply({ by }, { index }) {
        this.total += by;
        this.count += 1;
        if (this.total > limit && (!needsCluster || index > this.count)) throw new Error('broken');
      },
      query(_name) {
        return this.total;
      },
    });
    return { stateMachine, commands: fc.record({ by: amount }), queries: fc.string() };
  }
  const stateMachine = defineStateMachine({
    tables: { total: cell(0) },
    inputs: { add: z.object({ by: z.int().min(0), note: z.string().default('') }) },
    commands: {
      add(db, { by }, { time }) {
        if (db.total.set(db.total.get() + by) > limit && (!needsCluster || time % 10 > 0))
          throw new Error('broken');
      },
      remind: (_db, id, { timers }) => timers.set('ring', String(id), 10),
    },
    timers: { ring: (db) => void db.total.set(db.total.get() + 1) },
    queries: { total: (db) => db.total.get() },
  });
  return {
    stateMachine,
    commands: { add: fc.record({ by: amount }), remind: fc.nat(9) },
    queries: { total: fc.constant(undefined) },
  };
}

/** Returns the `replay` string up to its slash, the faults and the first commands of the failure at a total above `limit`. */
export async function replayed(
  library,
  { fc, underFaults },
  { kind, limit, needsCluster = false, ...given },
) {
  const options = optionsOf(library, fc, { kind, limit, needsCluster });
  const { message } = await underFaults({ ...options, timeMs: 600_000, ...given }).catch((error) => error);
  const lines = message.split('\n').map((line) => line.trim());
  return {
    replay: /replay: '([^/']*)/.exec(message)[1],
    faults: lines.filter((line) => /^\d+\.\d+ s/.test(line)),
    commands: lines.filter((line) => /^\d+\. /.test(line)).slice(0, 9),
  };
}
