import { type Plan, uniqueIndexesOf } from '../../declaration/plan.ts';
import { hasUnindexedRow } from '../../tables/indexes.ts';
import { unreadableIndex } from '../../tables/mistakes.ts';
import type { Store } from '../../tables/store.ts';
import { CELL_KEY } from '../admin/selection.ts';
import type { Handlers } from '../handlers/handlers.ts';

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
    .flatMap((store) => (isDeclared(plan, store) ? disagreementsOf(store) : undeclared(store)));
}

/** A cell that has taken the name of a table does not read its rows. */
function isDeclared({ tables }: Plan, { name, size, content }: Store): boolean {
  const kind = tables.get(name)?.kind;
  return kind === 'cell' ? size === 1 && content.rows.get(CELL_KEY) !== undefined : kind === 'table';
}

function undeclared({ name }: Store): string {
  return (
    `the table ${name} has rows, but this code does not declare it. The rows are kept. Unless a deploy or a rollback is in ` +
    'progress, declare the table, and move or clear its rows in a migration'
  );
}

function disagreementsOf(store: Store): string[] {
  const warnings = store.indexesWhere(hasUnindexedRow).map((index) => unreadableIndex(store.name, index));
  for (const index of store.indexesWhere(({ duplicates }) => duplicates > 0))
    warnings.push(
      `the unique index ${store.name}.${index} has rows with equal keys, which code without that index wrote. They stay ` +
        'usable, and no further row can gain their key. Correct or delete them with `kontiki rows` or a migration',
    );
  if (store.content.misplaced?.size)
    warnings.push(
      `the table ${store.name} gives stored rows other keys than they have, so a call that would miss or repeat one of them ` +
        'fails. Go back to its earlier key, or let a migration delete each row under that key and put it again',
    );
  return warnings;
}
