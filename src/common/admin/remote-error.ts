import { isInstance, messageOf } from '../../platform/thrown-value.ts';
import { isOptions } from '../../raft/option-validation.ts';
import {
  ActivationRefused,
  BackupFailed,
  Closed,
  CommandRefused,
  InvalidOptions,
  type KontikiError,
  MembershipAborted,
  MembershipRefused,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ProposalDropped,
  ReadFailed,
  RepairFailed,
  TransferFailed,
} from '../errors.ts';
import { AdminFailed, AdminRefused } from './errors.ts';

/** The error classes that reach an admin client unchanged, by their name on the wire. */
const CLASSES: ReadonlyMap<string, new (...parameters: never[]) => KontikiError> = new Map(
  Object.entries({
    ActivationRefused,
    AdminFailed,
    AdminRefused,
    BackupFailed,
    Closed,
    CommandRefused,
    InvalidOptions,
    MembershipAborted,
    MembershipRefused,
    NotLeader,
    OutcomeUnknown,
    Overloaded,
    ProposalDropped,
    ReadFailed,
    RepairFailed,
    TransferFailed,
  }),
);

/** Converts what an operation threw to plain data. The stack and the cause stay on the replica. */
export function describeError(error: unknown): object {
  for (const [name, errorClass] of CLASSES) {
    if (isInstance(error, errorClass)) return { ...error, name, message: error.message, cause: undefined };
  }
  return describeError(
    new AdminFailed(`the operation failed: ${messageOf(error)}`, { reason: 'operation-failed' }),
  );
}

/** Recreates an error from the result of `describeError`. */
export function recreateError(described: unknown): KontikiError {
  const { name, message, cause: _, ...fields } = isOptions(described) ? described : ({} as never);
  const errorClass = CLASSES.get(String(name));
  if (errorClass === undefined) return new OutcomeUnknown(`the replica reported: ${String(message)}`);
  // The constructors build their messages from arguments that are not sent, so they are bypassed.
  return Object.assign(Reflect.construct(Error, [String(message)], errorClass) as KontikiError, fields, {
    name,
  });
}
