import { sha256Of } from '../../../platform/bytes/digest.ts';
import type { SqlMigration } from '../../base/options.ts';
import { withoutConfirmation } from '../../files/doubtful-sql.ts';
import { upwardPartOf } from '../../files/sql-file.ts';
import { hasStatements, statementsOf } from '../../rules/sql-text.ts';
import { withoutOuterTransaction } from './outer-transaction.ts';

/** The fields that identify a step. */
export interface StepIdentity {
  /** The path of its file in the folder, or null for an item of an array. */
  readonly name: string | null;
  /** The hash of its upward text. All functions have the same one, because a bundler changes their text. */
  readonly hash: string;
  /** The hash of a function's source text. An equal one shows that a function has moved. A different one means nothing. */
  readonly sourceHash?: string;
}

export interface Step extends StepIdentity {
  readonly body: SqlMigration;
  /** Why the step must not run if it is pending, worded to follow its name. */
  readonly refusal: string | null;
  /** Why the step's place in its folder needs a confirmation, worded to follow its name. */
  readonly doubt?: string | undefined;
  /** Whether the file must be saved again. Its body and its hash are then those of the lossy reading of command format 1. */
  readonly isUnreadable?: true | undefined;
}

/** One member's migrations. */
export interface StepList {
  /** The steps from command format 2 on. */
  readonly current: readonly Step[];
  /** The steps in command format 1, which reads files as release 0.3.0 did. A file has the same identity in both. */
  readonly original: readonly Step[];
  readonly warnings: readonly string[];
}

export function stepOf(name: string | null, body: SqlMigration, refusal: string | null = null): Step {
  if (typeof body !== 'string')
    return { name, body, refusal, hash: 'function', sourceHash: sha256Of(String(body)) };
  return { name, body, refusal, hash: sha256Of(plainTextOf(body)) };
}

/** Editors and version control change line ends, and the space around a text. */
export function plainTextOf(sql: string): string {
  return sql.replace(/\r\n?/g, '\n').trim();
}

export function identityOf({ name, hash, sourceHash }: StepIdentity): StepIdentity {
  return { name, hash, ...(sourceHash !== undefined && { sourceHash }) };
}

export function isBlank({ body }: Step): boolean {
  return typeof body === 'string' && !hasStatements(body);
}

/** A confirmation is no edit, because a new database may need it for a step that others have applied without one. */
export function isEdited(step: Step, ran: StepIdentity): boolean {
  if (step.hash === ran.hash) return false;
  return typeof step.body !== 'string' || stepOf(null, withoutConfirmation(step.body)).hash !== ran.hash;
}

/** Returns the positions of the steps that are functions. */
export function functionPositions(steps: readonly Step[]): number[] {
  return steps.flatMap(({ body }, at) => (typeof body === 'string' ? [] : at));
}

export function unnamedSteps(list: readonly SqlMigration[]): StepList {
  const current = list.map((body) => {
    const upward = typeof body === 'string' ? upwardPartOf(body) : undefined;
    return stepOf(null, upward?.sql ?? body, upward?.problem);
  });
  const original = current.map((step, at) => ({ ...step, body: list[at] as SqlMigration }));
  return { current, original, warnings: [] };
}

/** Returns steps that have their intended effect in command format 1 too. Entries of 0.3.0 would replay differently. */
export function withoutHistory({ current, warnings }: StepList): StepList {
  const steps = current.map((step) =>
    typeof step.body === 'string'
      ? { ...step, body: withoutOuterTransaction([step.body])[0] as string }
      : step,
  );
  return { current: steps, original: steps, warnings };
}

/** Returns the name of a step for a message, or its number if it has none. */
export function labelOf({ name }: Pick<StepIdentity, 'name'>, at: number): string {
  return name ?? String(at + 1);
}

/** Whether the steps from this position on have the same effect in both command formats. */
export function areReadAlike({ current, original }: StepList, from = 0): boolean {
  return (
    current.length === original.length &&
    original.every((step, at) => at < from || runAlike(step, current[at]))
  );
}

/** Whether a step has the intended effect in command format 1. */
export function runAlike(original: Step, current: Step | undefined): boolean {
  if (current?.name !== original.name || current.refusal !== null) return false;
  if (typeof original.body !== 'string' || typeof current.body !== 'string')
    return original.body === current.body;
  const [intended] = withoutOuterTransaction([current.body]) as [string];
  const statements = (sql: string): string =>
    JSON.stringify(Array.from(statementsOf(sql), ({ tokens }) => tokens));
  return original.body === intended || statements(original.body) === statements(intended);
}
