// The messages between a replica and its writer. Both run the same build, and nothing here is stored.

import { CommandRefused, StateDamaged, StateMachineFailed } from '../../../common/errors.ts';
import { remedyOf, withRemedy } from '../../../node/base/remedy.ts';
import { codeOf, messageOf } from '../../../platform/thrown-value.ts';
import type { Index } from '../../../raft/log/entry.ts';
import { isDiskFull } from '../../../storage/disk/refusals.ts';
import { isOutOfSpace } from '../../base/driver.ts';

/** A call of a method of `Writer`. A message to the writer is a list of them, and the first of all is `start`. */
export type Request = readonly [
  /** 0 if the call needs no reply. Its error then stops the replica. */
  id: number,
  method: string,
  parameters: readonly unknown[],
  /** Present if a call is repeated: the entry that it belongs to. It is skipped if the database holds that entry. */
  repeatedIndex?: Index | undefined,
];

/** These calls fix their view at once, and later calls do not wait for them. */
export const CONCURRENT: ReadonlySet<string> = new Set(['sync', 'digest', 'nextChunk']);

export type Reply = readonly [kind: 'result' | 'error' | 'warning' | 'vacuum', id: number, value: unknown];

export interface PackedError {
  readonly name: string;
  readonly message: string;
  readonly code: unknown;
  readonly reason: StateMachineFailed['reason'];
  readonly details: unknown;
  readonly remedy: string | undefined;
}

/** A clone would lose the class and the fields of an error. */
export function packError(error: unknown): PackedError {
  const name =
    [CommandRefused, StateDamaged, StateMachineFailed].find((known) => error instanceof known)?.name ?? '';
  const { reason, details } = name === '' ? Object() : Object(error);
  return {
    name,
    message: messageOf(error),
    // The lock of the directory and the files beside the database need space too.
    code: isOutOfSpace(error) || isDiskFull(error) ? 'SQLITE_FULL' : codeOf(error),
    reason,
    details,
    remedy: remedyOf(error),
  };
}

export function unpackError({ name, message, code, reason, details, remedy }: PackedError): Error {
  if (name === CommandRefused.name) return new CommandRefused(message, details);
  if (name === StateDamaged.name) return new StateDamaged(message);
  if (name === StateMachineFailed.name) return new StateMachineFailed(message, { reason });
  const error = Object.assign(new Error(message), { code });
  return remedy === undefined ? error : withRemedy(error, remedy);
}
