import { StateMachineFailed } from '../../common/errors.ts';

/**
 * Returns the error for an adapter's database or snapshot in a format that this release cannot read. It is not
 * `StateDamaged`, which would make the replica discard a state that a later release can still use.
 */
export function unsupportedFormat(
  subject: string,
  { found, supported }: { readonly found: unknown; readonly supported: number },
): StateMachineFailed {
  return new StateMachineFailed(
    `${subject} has format ${found}, but this release of Kontiki reads only format ${supported}: upgrade this replica`,
    { reason: 'unsupported-version' },
  );
}
