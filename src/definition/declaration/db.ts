// The types of a handler's first parameter.
import type { Queue, QueueDeclaration } from './queue.ts';
import type { Cell, CellDeclaration, ReadonlyTable, Table, TableDeclaration } from './tables.ts';

/** The first parameter of a command or timer, given the type of the definition's `tables`. */
export type Tables<Declared> = {
  readonly [Name in keyof Declared]: Declared[Name] extends CellDeclaration<infer Value>
    ? Cell<Value>
    : Declared[Name] extends QueueDeclaration<infer Payload>
      ? Queue<Payload>
      : Declared[Name] extends TableDeclaration<infer Row, infer RowKey, infer IndexKeys>
        ? Table<Row, RowKey, IndexKeys>
        : never;
};

/** The first parameter of a query, given the type of the definition's `tables`. */
export type ReadonlyTables<Declared> = {
  readonly [Name in keyof Declared]: Declared[Name] extends CellDeclaration<infer Value>
    ? Pick<Cell<Value>, 'get'>
    : Declared[Name] extends TableDeclaration<infer Row, infer RowKey, infer IndexKeys>
      ? ReadonlyTable<Row, RowKey, IndexKeys>
      : never;
};

/**
 * In a migration, `for await` yields the rows that a table had when the loop began, and lets the event loop
 * run.
 */
export type MigratingTables<Declared> = Tables<Declared> & {
  readonly [Name in keyof Declared]: Declared[Name] extends {
    readonly kind: 'table';
    key(row: infer Row): unknown;
  }
    ? AsyncIterable<Row>
    : unknown;
};
