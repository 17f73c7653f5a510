// The guarded batch of docs/guide/sql.md#write-a-busy-path, for `drizzle({ client: cluster.sql })`.
// Drizzle reads with the consistency of its client, which is linearizable by default.
import { eq, sql } from 'drizzle-orm';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';

const accounts = sqliteTable('accounts', {
  id: integer().primaryKey(),
  balance: integer().notNull(),
  version: integer().notNull(),
});
const payments = sqliteTable('payments', {
  id: text().primaryKey(),
  account: integer().notNull(),
  amount: integer().notNull(),
});

export async function pay(db, { id, account, amount }) {
  for (let attempt = 1; ; attempt += 1) {
    const [row] = await db.select().from(accounts).where(eq(accounts.id, account));
    if (!row || row.balance < amount) return false;
    const version = sql`CASE version WHEN ${row.version} THEN version + 1 END`;
    try {
      await db.batch([
        db
          .update(accounts)
          .set({ balance: row.balance - amount, version })
          .where(eq(accounts.id, account)),
        db.insert(payments).values({ id, account, amount }),
      ]);
      return true;
    } catch (error) {
      if (!error.message.includes('NOT NULL constraint failed: accounts.version') || attempt === 20)
        throw error;
    }
  }
}
