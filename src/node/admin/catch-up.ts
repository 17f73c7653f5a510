import { BackupFailed, ReadFailed } from '../../common/errors.ts';
import { AwaitedRequest } from '../../common/requests/awaited-request.ts';
import type { AnyNodeParts } from '../runtime/served-parts.ts';
import type { AdminCall } from './admin-call.ts';

/** Waits until the replica has applied every command that was acknowledged before, and returns its applied index. */
export function catchUp(parts: AnyNodeParts, call: AdminCall): Promise<number> {
  const { isolation } = parts.consistency;
  if (isolation !== null) throw new BackupFailed(isolation, { reason: 'isolated' });
  parts.replica.refuseWhenStopped();
  if (parts.replica.lost !== null) throw new BackupFailed(parts.replica.lost.report, { reason: 'isolated' });
  const request = new AwaitedRequest<number>(
    parts.clock,
    call.limits,
    (_inLog, why, interruption) =>
      new ReadFailed(
        `the replica could not confirm that it has every acknowledged command, which needs a quorum: ${why}`,
        interruption,
      ),
    () => {},
  );
  // The barrier is repeated until the call ends, which aborts its signal.
  parts.reads.barrier(call.signal).then(
    () => request.succeed(parts.applier.appliedIndex),
    (error: unknown) => request.fail(error),
  );
  return request.promise;
}
