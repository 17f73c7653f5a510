import { ActivationRefused, OutcomeUnknown } from '../../common/errors.ts';
import { AwaitedRequest } from '../../common/requests/awaited-request.ts';
import { type GiveUp, type RequestLimits, refusalOf } from '../../common/requests/request.ts';
import type { Clock } from '../../platform/clock.ts';
import type { NodeId } from '../../raft/identity.ts';

/** One call of `activateVersion`. */
export interface ActivationRequest {
  readonly version: number;
  readonly call: AwaitedRequest<void>;
}

/**
 * @param silent - Returns the members whose reports the leader is waiting for.
 * @throws RangeError, TypeError or ActivationRefused if the options are invalid or the signal is already aborted.
 */
export function newActivationRequest(
  clock: Clock,
  version: number,
  limits: RequestLimits,
  silent: () => readonly NodeId[],
): ActivationRequest {
  const giveUp: GiveUp = (inLog, why, interruption) => {
    if (inLog)
      return new OutcomeUnknown(`version ${version} may or may not become active: ${why}`, interruption);
    const members = silent();
    const detail =
      members.length === 0
        ? 'the leader could not append the entry yet'
        : `${members.join(', ')} did not report support for it, and may be down or run an earlier release of Kontiki`;
    return new ActivationRefused(
      `version ${version} was not activated; ${detail}: ${why}`,
      members,
      interruption,
    );
  };
  const refusal = refusalOf(limits, giveUp);
  if (refusal !== null) throw refusal;
  return { version, call: new AwaitedRequest(clock, limits, giveUp, () => {}) };
}
