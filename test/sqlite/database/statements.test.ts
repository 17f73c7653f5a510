import { expect, it } from 'vitest';
import { Deployments } from '../migrations/deployments.ts';

const withClient = (script: (db: ReturnType<Deployments['client']>) => Promise<void>) =>
  Deployments.play(async (cluster) => {
    cluster.ids = ['n1'];
    await cluster.deploy(['CREATE TABLE t (v UNIQUE)']);
    await script(cluster.client());
  });

it('a failing script or batch says which statement failed', () =>
  withClient(async (db) => {
    const expectSecond = async (
      on: Pick<typeof db, 'batch' | 'executeMultiple'>,
      second: string,
      why: string,
    ) => {
      const error = (place: string) => ({
        statementIndex: 1,
        message: `SQLITE_ERROR: ${why} (${place}: ${second})`,
      });
      await expect(on.batch(['SELECT 1', second])).rejects.toMatchObject(error('statement 2'));
      await expect(on.executeMultiple(`\nSELECT 1;\n${second};`)).rejects.toMatchObject(
        error('statement 2, line 3'),
      );
    };
    for (const [second, why] of [
      ['SELECT * FROM u', 'no such table: u'],
      ['DELETE FROM u', 'no such table: u'],
      ['Selec 1', 'near "Selec": syntax error'],
    ]) {
      await expectSecond(db, second, why);
      const transaction = await db.transaction();
      await expectSecond(transaction, second, why);
      await transaction.rollback();
    }
    await expect(db.execute('INSRT INTO t')).rejects.toThrow('near "INSRT": syntax error');
    await expect(
      db.migrate(['SELECT 1', "CREATE TABLE u (at DEFAULT (date('now', 'utc')))"]),
    ).rejects.toThrow(/'utc'.*statement 2/);
  }));

it('an array fills named parameters in the order of their first use', () =>
  withClient(async (db) => {
    for (const [expression, result] of [
      ['$1 || $2 || $1', 'aba'],
      ['$2 || $1', 'ab'],
      [":x || '$1' || ?", 'a$1b'],
      [':x || @x || ?2', 'abb'],
    ]) {
      const { rows } = await db.execute(`INSERT INTO t VALUES (${expression}) RETURNING v`, ['a', 'b']);
      expect(rows[0].v).toBe(result);
    }
    await expect(db.execute('SELECT $1, $2', ['a'])).rejects.toThrow('parameter 2');
  }));

it("two statements in one text are refused with advice that names the client's methods", () =>
  withClient(async (db) => {
    const advice = /^SQLITE_ERROR: expected exactly one SQL statement: use executeMultiple\(\)/;
    for (const text of ['SELECT 1; SELECT 2', 'DELETE FROM t; DELETE FROM t']) {
      await expect(db.execute(text)).rejects.toThrow(advice);
      await expect(db.batch([text])).rejects.toThrow(advice);
      const transaction = await db.transaction();
      await expect(transaction.execute(text)).rejects.toThrow(advice);
      await transaction.rollback();
    }
  }));
