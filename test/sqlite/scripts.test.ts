import { describe, expect, it } from 'vitest';
import { stamped } from './stamped-machine.ts';

describe('a script loads unchanged', () => {
  it('in the form that .dump of SQLite 3.53 writes', async () => {
    const driven = await stamped(`PRAGMA foreign_keys=OFF;
      BEGIN TRANSACTION;
      CREATE TABLE s(id integer primary key autoincrement,a);
      INSERT INTO s VALUES(1,unistr('a\\u000ab'));
      ANALYZE sqlite_schema;
      INSERT INTO sqlite_stat1 VALUES('s',NULL,'1');
      ANALYZE sqlite_schema;
      PRAGMA writable_schema=ON;
      CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);
      DELETE FROM sqlite_sequence;
      INSERT INTO sqlite_sequence VALUES('s',8);
      PRAGMA writable_schema=OFF;
      COMMIT;`);
    expect(driven.apply('INSERT INTO s (a) SELECT a FROM s RETURNING *')).toEqual([{ id: 9, a: 'a\nb' }]);
    await expect(driven.exec('PRAGMA writable_schema=ON; DELETE FROM sqlite_schema')).rejects.toThrow(
      /sqlite_schema is not allowed/,
    );
  });

  it('in the style of Northwind, with brackets, blobs, views and CRLF', async () => {
    const script = `\ufeffPRAGMA foreign_keys=off;
      -- Children are filled before their parents.
      DROP TABLE IF EXISTS [Invoice Lines];
      CREATE TABLE [Invoice Lines](
        [InvoiceID]INTEGER NOT NULL, [ArticleID]INTEGER NOT NULL, [Price]NUMERIC NOT NULL DEFAULT 0,
        [Rebate]REAL NOT NULL DEFAULT 0, PRIMARY KEY ("InvoiceID","ArticleID"),
        CHECK ([Rebate]>=(0) AND [Rebate]<=(1)),
        FOREIGN KEY ([ArticleID]) REFERENCES [Articles] ([ArticleID]) ON DELETE NO ACTION ON UPDATE NO ACTION);
      INSERT INTO [Invoice Lines] VALUES(1,1,14,0.5);
      INSERT INTO [Invoice Lines] VALUES(1,2,9.5,0);
      SELECT * FROM [Invoice Lines];
      DROP TABLE IF EXISTS [Articles];
      CREATE TABLE [Articles]([ArticleID] INTEGER PRIMARY KEY AUTOINCREMENT, [Name] TEXT, [Photo] BLOB, [Since] DATETIME);
      DELETE FROM Articles;
      INSERT INTO Articles VALUES(null,'Baker''s Rösti; frozen',X'FFD8FF00','1997-03-04 00:00:00.000');
      INSERT INTO Articles VALUES(null,'Tea -- loose',NULL,'1998-01-01');
      DROP VIEW IF EXISTS [Totals for 1997];
      CREATE VIEW [Totals for 1997] AS
        SELECT Articles.Name, Sum([Invoice Lines].Price*(1-Rebate)) AS Total
        FROM Articles INNER JOIN [Invoice Lines] ON Articles.ArticleID = [Invoice Lines].ArticleID
        WHERE Since BETWEEN DATETIME('1997-01-01') And DATETIME('1997-12-31') GROUP BY Articles.Name;
      SELECT * FROM [Totals for 1997];
      PRAGMA foreign_keys=on;`;
    const driven = await stamped(script.replaceAll('\n', '\r\n'));
    expect(driven.rows('SELECT * FROM [Totals for 1997]')).toEqual([
      { Name: "Baker's Rösti; frozen", Total: 7 },
    ]);
    await expect(driven.exec('DELETE FROM Articles')).rejects.toThrow(/FOREIGN KEY/);
  });

  it('in the style of Sakila, with time in triggers and tables that refer to each other', async () => {
    const touched = (table: string) =>
      ['INSERT', 'UPDATE'].map(
        (event) => `CREATE TRIGGER ${table}_after_${event} AFTER ${event} ON ${table}
          BEGIN
            UPDATE ${table} SET changed = DATETIME('NOW') WHERE rowid = new.rowid;
          END
          ;`,
      );
    const driven = await stamped(`/* Shops; and their clerks. */
      CREATE TABLE clerk (clerk_id SMALLINT NOT NULL, shop_id INT NOT NULL, notes BLOB SUB_TYPE TEXT DEFAULT NULL,
        changed TIMESTAMP NOT NULL, PRIMARY KEY (clerk_id),
        CONSTRAINT fk_clerk_shop FOREIGN KEY (shop_id) REFERENCES shop (shop_id) ON DELETE NO ACTION ON UPDATE CASCADE)
      ;
      CREATE INDEX idx_clerk_shop ON clerk(shop_id)
      ;
      CREATE TABLE shop (shop_id INT NOT NULL, manager_id SMALLINT NOT NULL, changed TIMESTAMP NOT NULL,
        PRIMARY KEY (shop_id), CONSTRAINT fk_shop_clerk FOREIGN KEY (manager_id) REFERENCES clerk (clerk_id))
      ;
      ${['clerk', 'shop'].flatMap(touched).join('\n')}`);
    await driven.exec(`PRAGMA foreign_keys = OFF; BEGIN;
      Insert into clerk (clerk_id,shop_id,changed) Values ('1','1','2006-02-15 04:57:16.000');
      Insert into shop (shop_id,manager_id,changed) Values ('1','1','2006-02-15 04:57:12.000');
      COMMIT;`);
    driven.stamp = { time: Date.UTC(2031, 0, 1), seed: '' };
    expect(driven.rows('SELECT changed FROM shop')).toEqual([{ changed: '2030-02-03 04:05:06' }]);
    await driven.exec('UPDATE shop SET shop_id = 2');
    expect(driven.rows('SELECT shop_id, changed FROM clerk')).toEqual([
      { shop_id: 2, changed: '2031-01-01 00:00:00' },
    ]);
  });
});
