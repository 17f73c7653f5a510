import { spellingHint } from '../../../common/did-you-mean.ts';
import { InvalidOptions } from '../../../common/errors.ts';
import type { Declaration } from '../../declaration/tables.ts';
import type { TableSummary } from '../../protocol/admin.ts';
import type { Store } from '../../tables/store.ts';
import { Handlers } from '../handlers/handlers.ts';
import type { TaskTable } from '../queues/task-table.ts';
import { unknownTable } from './selection.ts';

export type Tables = Pick<Handlers, 'plan' | 'database' | 'holders' | 'leader'>;

/** Returns a copy of the tables that runs the same code for a write as the leader's draft. Its writes go nowhere. */
export function scratchCopyOf({ plan, database: applied, leader }: Tables): Tables {
  const copy = new Handlers(plan);
  copy.leader = leader;
  copy.database.copyFrom(applied);
  copy.database.shared.trustsLog = true;
  copy.database.shared.journal = [];
  return copy;
}

/** Lists the tables that an operator may see: the declared ones, and those that other code has filled. None is internal. */
export function visibleTables({ plan, database }: Tables): TableSummary[] {
  const filled = database.filled().flatMap(({ name, isInternal }) => (isInternal ? [] : name));
  return [...new Set([...plan.tables.keys(), ...filled])].sort().map((name) => {
    const { size, keyBytes, valueBytes } = (database.store(name) as Store).content.rows;
    const kind = plan.tables.get(name)?.kind === 'cell' ? 'cell' : 'table';
    return { name, kind, rows: size, bytes: keyBytes + valueBytes };
  });
}

/** @throws InvalidOptions unless the table is visible. */
export function findTable(
  tables: Tables,
  name: string,
): { readonly summary: TableSummary; readonly store: Store } {
  const visible = visibleTables(tables);
  const summary = visible.find((one) => one.name === name);
  if (summary !== undefined) return { summary, store: tables.database.store(name) as Store };
  throw unknownTable(
    name,
    visible.map((one) => one.name),
    'the state machine',
  );
}

/** @throws Error if only other code declares the table. */
export function declarationOf({ plan }: Tables, { name }: Store): Declaration {
  const declaration = plan.tables.get(name);
  if (declaration !== undefined) return declaration;
  throw new Error(`the leader's code does not declare ${name}, so it cannot compute the key of a row`);
}

/** @throws InvalidOptions unless this code declares the queue. */
export function findQueue({ holders: { queues } }: Tables, name: string): TaskTable {
  const queue = queues.get(name);
  if (queue !== undefined) return queue;
  const names = [...queues.keys()];
  const known = names.length === 0 ? '' : `; its queues are ${names.join(', ')}`;
  throw new InvalidOptions([
    `the leader's code has no queue ${String(name)}${spellingHint(String(name), names) || known}`,
  ]);
}
