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

  it('fail the run with a TypeError that the load meets', async () => {
    await expect(loading({ idOf: fc.constant(1) })).rejects.toThrow(typeError);
  });

  it.each(['client', 'leader'])(
    'fail the run even if a script that calls a %s catches the error',
    async (route) => {
      const script = async (cluster) => {
        await expect(stateMachine.bind(await cluster[route]()).digits(-1)).rejects.toThrow();
      };
      await expect(simulate(options, script)).rejects.toThrow(
        /the query digits\(-1\) threw RangeError.*gaps: \['RangeError'\]/s,
      );
      expect(await simulate({ ...options, gaps: ['RangeError'] }, script)).not.toHaveProperty('warnings');
    },
  );

  it('fail the run with a TypeError that the script does not catch', async () => {
    await expect(calling((calls) => calls.idOf(1))).rejects.toThrow(/the script threw.*reading 'id'/);
  });

  it('leave the test undecided if every call of the load is refused', async () => {
    await expect(loading({ secret: fc.nat(), total: fc.nat() })).rejects.toThrow(
      /simulate is undecided.*the query secret.*gaps: \['secret'\]/s,
    );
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
