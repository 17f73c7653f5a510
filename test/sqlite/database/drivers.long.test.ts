import { expect, it, onTestFinished, vi } from 'vitest';
import { WriteTrials } from '../../../src/sqlite/database/writer/write-trials.ts';
import { Deployments, FIRST } from '../migrations/deployments.ts';
import { driverWith } from './drivers.ts';

const { play } = Deployments;
const CALL = 'INSERT INTO runs VALUES (slug(2))';
const PLAIN = 'INSERT INTO runs VALUES (1)';

it.each([
  { member: 'has lost a function' },
  { member: 'has changed its arguments', functions: { slug: '(a, b) => a' } },
  { member: 'is new', isWiped: true },
  { member: 'has a slow clock', hasSlowClock: true },
])(
  'a member that $member stops at a call that it cannot apply, and resumes with the function',
  ({ functions = {}, isWiped, hasSlowClock }) =>
    play(async (cluster) => {
      const complete = { driver: driverWith({ slug: '(a) => a' }) };
      cluster.options = complete;
      await cluster.deploy([FIRST]);
      await cluster.lead('n1');
      await (isWiped ? cluster.wipe('n3') : cluster.nodes.get('n3').close());
      const db = cluster.client();
      const statements = [PLAIN, PLAIN, CALL];
      await (isWiped ? db.batch(statements) : Promise.all(statements.map((sql) => db.execute(sql))));
      cluster.options = { driver: driverWith(functions) };
      for (const _restart of [1, 2]) {
        if (hasSlowClock) vi.spyOn(cluster.thread.clock, 'wall').mockReturnValueOnce(0);
        const error = await cluster.deploy([FIRST], ['n3']).catch((thrown) => thrown);
        expect(`${error?.message} ${error?.cause?.message}`).toMatch(/lacks an SQL function.*slug/);
      }
      cluster.options = complete;
      await cluster.deploy([FIRST], ['n3']);
      expect(await cluster.runs()).toEqual([1, 1, 2]);
    }),
);

it.each([false, true])(
  'a typo stops no member that replays it, whether its leader ran 0.3.0: %s',
  (isEarlier) =>
    play(async (cluster) => {
      cluster.isEarlierRelease = isEarlier;
      await cluster.deploy([FIRST]);
      await expect(cluster.client().execute(CALL)).rejects.toThrow('no such function');
      cluster.isEarlierRelease = false;
      await cluster.wipe('n1');
      await cluster.deploy([FIRST]);
      expect(await cluster.runs()).toEqual([]);
    }),
);

it('a typo stops no new member, in whichever kind of write it was', () =>
  play(async (cluster) => {
    await cluster.deploy([FIRST]);
    const db = cluster.client();
    const fails = (call: Promise<unknown>) => expect(call).rejects.toThrow('function');
    await db.execute(PLAIN);
    for (const typo of [CALL, 'INSERT INTO runs VALUES (abs(1, 2))', 'CREATE INDEX i ON runs (slug(step))']) {
      await Promise.all([typo, typo, typo].map((sql) => fails(db.execute(sql))));
      await fails(db.batch([PLAIN, typo]));
      await fails(db.migrate([PLAIN, typo]));
      await fails(db.executeMultiple(`${PLAIN}; ${typo}`));
      const transaction = await db.transaction('write');
      const waiting = fails(db.execute(typo));
      await fails(transaction.execute(typo));
      await transaction.execute(PLAIN);
      await Promise.all([transaction.commit(), waiting]);
    }
    await db.execute('CREATE TRIGGER t AFTER INSERT ON runs BEGIN SELECT slug(1); END');
    await fails(db.execute(PLAIN));
    await cluster.wipe('n3');
    await cluster.deploy([FIRST], ['n3']);
    expect(await cluster.runs()).toEqual([1, 1, 1, 1]);
  }));

it('a typo that its trial has missed does not stop the cluster', () =>
  play(async (cluster) => {
    await cluster.deploy([FIRST]);
    const trial = vi
      .spyOn(WriteTrials.prototype, 'try')
      .mockResolvedValueOnce({ passed: 1, substitutes: new Map(), usesSeed: false });
    onTestFinished(() => trial.mockRestore());
    await expect(cluster.client().execute(CALL)).rejects.toThrow('no such function');
    expect(trial).toHaveBeenCalledOnce();
    expect(await cluster.runs()).toEqual([]);
  }));

it.each([
  [[FIRST], []],
  [[FIRST, () => {}], ['migration 2 is a function']],
] as const)('with the steps %j, the start warns of %j', (steps, warnings) =>
  play(async (cluster) => {
    Object.assign(cluster, { ids: ['n1'] });
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    await cluster.deploy([...steps]);
    expect(warn.mock.calls.map(([text]) => text)).toEqual(
      warnings.map((text) => expect.stringContaining(text)),
    );
  }),
);
