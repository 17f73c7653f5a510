import type { Handlers } from '../handlers.ts';
import { type Plan, uniqueIndexesOf } from '../plan.ts';
import { hasUnindexedRow } from '../tables/indexes.ts';
import type { Store } from '../tables/store.ts';

/** Returns the warnings of a cluster whose code has the option, but whose log still holds commands. */
export function changeoverWarnings(plan: Plan, active: number): string[] {
  const unchecked = uniqueIndexesOf(plan.options).map(
    (name) => `the unique index ${name} refuses no row until \`replicate: 'writes'\` is active`,
  );
  const advice = `\`replicate: 'writes'\` is not active yet, so change no handler. Deploy this code to every member, and run \`kontiki upgrade ${active + 1}\``;
  return [advice, ...unchecked];
}

export function tableWarnings({ plan, database }: Handlers): string[] {
  return database
    .filled()
    .filter(({ isInternal }) => !isInternal)
    .flatMap((store) => (plan.tables.has(store.name) ? disagreementsOf(store) : undeclared(store)));
}

function undeclared({ name }: Store): string {
  return (
    `the table ${name} has rows, but this code does not declare it. The rows are kept. Unless a deploy or a rollback is in ` +
    'progress, declare the table, and move or clear its rows in a migration'
  );
}

function disagreementsOf(store: Store): string[] {
  const warnings = store
    .indexesWhere(hasUnindexedRow)
    .map(
      (index) =>
        `the index ${store.name}.${index} cannot be read, because it throws for a stored row, or gives one row two keys. ` +
        'Deploy an index that depends only on the row, and returns undefined for a row that it cannot take',
    );
  for (const index of store.indexesWhere(({ duplicates }) => duplicates > 0))
    warnings.push(
      `the unique index ${store.name}.${index} has rows with equal keys, which code without that index wrote. They stay ` +
        'usable, and no further row can gain their key. Correct or delete them with `kontiki rows` or a migration',
    );
  if (store.keyCheck.hasMisplacedRow(store.content.rows))
    warnings.push(
      `the table ${store.name} gives stored rows other keys than they have, so \`get\` misses them, and \`put\` adds a second ` +
        'row. Go back to its earlier key, and migrate the rows to a new table',
    );
  return warnings;
}
