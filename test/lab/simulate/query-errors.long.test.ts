import { CommandRefused } from 'kontiki';
import { fc, simulate } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { shop } from '../../definition/writes/shop.ts';

const queries = {
  idOf: (db, id) => db.items.get(id).id,
  digits: (_db, count) => (1).toFixed(count),
  secret() {
    throw new CommandRefused('no');
  },
};

describe.each(['writes', 'commands'])('the queries of a definition that replicates %s', (replicate) => {
  const stateMachine = shop({ replicate, queries });
  const options = { stateMachine, seed: 1, runs: 1 };
  const calling = (script, more = {}) =>
    simulate({ ...options, ...more }, (cluster) => script(stateMachine.bind(cluster.client())));
  const loading = (queries) =>
    simulate({ ...options, commands: { add: fc.nat(9) }, queries }, (cluster) => cluster.sleep(1500));

  const typeError = /the query idOf\(1\) threw TypeError.*query-errors.long.test.ts:\d+/;

  it('fail the run with a TypeError that the load meets, even if the script catches another', async () => {
    const load = { commands: { add: fc.nat(9) }, queries: { idOf: fc.constant(1) } };
    const run = simulate({ ...options, ...load }, async (cluster) => {
      await stateMachine
        .bind(cluster.client())
        .idOf(2)
        .catch(() => {});
      await cluster.sleep(1500);
    });
    await expect(run).rejects.toThrow(typeError);
  });

  it.each(['client', 'leader'])(
    'leave a TypeError to a script that calls a %s, and warn once',
    async (route) => {
      const { warnings } = await simulate({ ...options, runs: 2 }, async (cluster) => {
        const calls = stateMachine.bind(await cluster[route]());
        for (const id of [1, 2, { at: new Date(0) }]) await expect(calls.idOf(id)).rejects.toThrow();
      });
      expect(warnings?.[0]).toMatch(typeError);
      expect(warnings).toHaveLength(1);
    },
  );

  it('fail the run with a TypeError that the script does not catch', async () => {
    await expect(calling((calls) => calls.idOf(1))).rejects.toThrow(/the script threw.*reading 'id'/);
  });

  it('cause a warning for any other error that the script meets, and if every call of the load is refused', async () => {
    const { warnings } = await calling((calls) => calls.digits(-1).catch(() => {}));
    expect(warnings).toEqual([expect.stringMatching(/the query digits\(-1\) threw RangeError/)]);
    const loaded = await loading({ secret: fc.nat(), total: fc.nat() });
    expect(loaded.warnings).toEqual([expect.stringContaining('the query secret')]);
  });

  it('may rely on earlier commands, refuse the script, and answer in only one seed', async () => {
    let count = 1;
    const script = async (calls) => {
      await calls.put({ id: 1 });
      await calls.idOf(1);
      await calls.remove(1);
      await expect(calls.secret()).rejects.toBeInstanceOf(CommandRefused);
      count -= 1;
      await calls.digits(count, { consistency: 'local' }).catch(() => {});
    };
    expect((await calling(script, { runs: 2, gaps: ['RangeError'] })).warnings).toBeUndefined();
  });
});
