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

  it('fail the run with a TypeError that the script catches, or that the load meets', async () => {
    const message = /the query idOf\(1\) threw TypeError.*query-errors.long.test.ts:\d+/;
    await expect(calling((calls) => calls.idOf(1).catch(() => {}))).rejects.toThrow(message);
    await expect(loading({ idOf: fc.constant(1) })).rejects.toThrow(message);
  });

  it('cause a warning if every call throws another error', async () => {
    const { warnings } = await calling((calls) => calls.digits(-1).catch(() => {}));
    expect(warnings).toEqual([expect.stringMatching(/every call of the query digits threw.*RangeError/)]);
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
    expect((await calling(script, { runs: 2 })).warnings).toBeUndefined();
  });
});
