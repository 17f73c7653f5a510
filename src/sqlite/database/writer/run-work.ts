import { CommandRefused } from '../../../common/errors.ts';
import type { Stamp } from '../../../node/base/state-machine.ts';
import type { Sqlite } from '../../adapter/state-machine.ts';
import type { SqlConnection } from '../../base/connection.ts';
import { commandFormatOf } from '../commands/command-format.ts';
import { stampAt, type Work } from '../commands/commands.ts';
import {
  type Failure,
  type MigrationStep,
  refusalAt,
  type TransactionWrite,
  type WireResult,
} from '../protocol/protocol.ts';
import { failureOf, NO_RESULT, runStatement, runStatements } from '../protocol/run-statements.ts';
import { type PackedError, packError } from './messages.ts';

type Body = (db: SqlConnection) => unknown;

/** The SQLite state machine inside a writer, whose commands are functions. */
export type Engine = Sqlite<Body, unknown, Body, unknown>;

/** The results of a command, or its refusal. */
export type Outcome = (WireResult | Failure)[] | PackedError;

type OnFailure = (failure: Failure) => void;

/**
 * @param onFailure - Called with every failure, also with those after which the command continues.
 * @throws Any error that other replicas need not get.
 */
export function runWork(engine: Engine, work: Work, onFailure?: OnFailure): Outcome {
  try {
    return resultsOf(engine, work, onFailure) as Outcome;
  } catch (error) {
    if (!(error instanceof CommandRefused)) throw error;
    onFailure?.(failureOf(error));
    return packError(error);
  }
}

/** Returns the failure of a write that has also failed in its transaction, or null. */
export function replay(db: SqlConnection, [statement, hasFailed]: TransactionWrite): Failure | null {
  if (hasFailed && refusalAt(statement) !== null) return null;
  try {
    runStatement(db, statement);
    return null;
  } catch (error) {
    if (!hasFailed) throw error;
    return failureOf(error);
  }
}

function resultsOf(engine: Engine, { sql, meta, granted }: Work, onFailure: OnFailure | undefined): unknown {
  const { locatesFailures } = commandFormatOf(engine.migrator.commandFormat);
  switch (sql.kind) {
    case 'write':
      return engine.apply((db) => runStatements(db, sql.statements, locatesFailures), meta);
    case 'migrate':
      return engine.apply((db) => migrate(db, sql.steps, locatesFailures), meta);
    case 'each':
      return sql.statements.map((statement, position) => {
        const refused = refusalAt(statement);
        if (refused !== null) return { ...refused, isRefusal: true };
        try {
          const stamp = stampAt(meta.stamp as Stamp, sql.first + position);
          return engine.apply((db) => runStatement(db, statement), { ...meta, stamp });
        } catch (error) {
          const failure = failureOf(error);
          onFailure?.(failure);
          return failure;
        }
      });
    case 'commit':
      return engine.apply((db) => {
        for (const [position, write] of sql.writes.entries()) {
          engine.useStamp(stampAt(granted as Stamp, position));
          const failure = replay(db, write);
          if (failure !== null) onFailure?.({ ...failure, statementIndex: position });
        }
        return [];
      }, meta);
  }
}

function migrate(db: SqlConnection, steps: readonly MigrationStep[], locatesFailures: boolean): WireResult[] {
  db.exec('PRAGMA foreign_keys = OFF');
  let count = 0;
  return steps.flatMap(([statements, unless]) => {
    const firstIndex = locatesFailures ? count : 0;
    count += statements.length;
    return unless !== null && runStatement(db, unless)[2].length > 0
      ? statements.map(() => NO_RESULT)
      : runStatements(db, statements, locatesFailures, firstIndex);
  });
}
