// Lets Payload CMS and drizzle-kit use `cluster.sql`, by sending each rebuild of a table as one atomic call. See README.md.
import { sqliteAdapter } from '@payloadcms/db-sqlite';

const FIRST_STEP = /^(PRAGMA foreign_keys=OFF|CREATE TABLE `__new_)/;
const LATER_STEP = /^(DROP TABLE|(CREATE TABLE|INSERT INTO|ALTER TABLE) `__new_)/;
const INDEX = /^CREATE (UNIQUE )?INDEX (?=`)/;

export function withRebuilds(sql) {
  const held = [];
  return {
    batch: (...args) => sql.batch(...args),
    transaction: (mode) => sql.transaction(mode),
    async execute(statement) {
      const text = (statement.sql ?? statement).trim();
      // After a rebuild, the push creates each index twice, which fails on any database.
      if (INDEX.test(text)) return sql.execute(text.replace(INDEX, '$&IF NOT EXISTS '));
      if (held.length === 0 && !FIRST_STEP.test(text)) return sql.execute(statement);
      if (held.length > 0 && !LATER_STEP.test(text))
        throw new Error(`not a step of a table rebuild: ${text}`);
      held.push(statement);
      return text.startsWith('ALTER') ? (await sql.migrate(held.splice(0))).at(-1) : { rows: [] };
    },
  };
}

export function kontikiAdapter(cluster, options) {
  const adapter = sqliteAdapter({ ...options, client: { url: 'kontiki' } });
  return {
    ...adapter,
    init: (args) => Object.assign(adapter.init(args), { client: withRebuilds(cluster.sql) }),
  };
}
