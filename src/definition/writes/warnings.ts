import type { Handlers } from '../handlers.ts';
import type { Plan } from '../plan.ts';
import type { Store } from '../tables/store.ts';

/** Names the step that a cluster must take while its code has the option, but its log still holds commands. */
export function changeoverAdvice({ versions }: Plan, active: number): string {
  const next = active + 1;
  const step =
    versions.max >= next
      ? 'Deploy this code'
      : `Add the empty version \`${next}: {}\` to \`versions\`, deploy it`;
  return `\`replicate: 'writes'\` is not active yet, so change no handler. ${step} to every member, and run \`kontiki upgrade ${next}\``;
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
  const warnings = store.failedIndexes.map(
    (index) =>
      `the index ${store.name}.${index} cannot be read, because it throws for a stored row, or gives one row two keys. ` +
      'Deploy an index that depends only on the row, and returns undefined for a row that it cannot take',
  );
  if (store.keyCheck.hasMisplacedRow(store.content.rows))
    warnings.push(
      `the table ${store.name} gives stored rows other keys than they have, so \`get\` misses them, and \`put\` adds a second ` +
        'row. Go back to its earlier key, and migrate the rows to a new table',
    );
  return warnings;
}
