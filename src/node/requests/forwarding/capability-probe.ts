import type { RepairAnswer, RepairRequest } from '../../../raft/message.ts';
import { NO_BOOT } from '../../peers/negotiation/extension-message.ts';

/**
 * The log index used to probe whether the leader accepts forwarded proposals. The probe is needed only
 * between this release and those that lack feature negotiation (`Negotiation`).
 *
 * An older release would drop the connection on receiving a forwarded proposal. So the probe is a message
 * that every release understands: a repair request for an index that no log can reach. An older release
 * answers that it does not hold the entry. A release that supports forwarding answers that the entry was
 * compacted, which is otherwise impossible.
 *
 * The answer is valid for the leader of one term, which is a single run of a single replica, because a
 * restart ends its leadership. If the leader is restarted as an older release, the transport detects this per
 * connection (`TcpOutbound.supportsForwarding`) until the other replicas notice the restart.
 */
const PROBE_INDEX = Number.MAX_SAFE_INTEGER;

export function forwardingProbe(term: number): RepairRequest {
  return {
    kind: 'RepairRequest',
    requestId: { boot: NO_BOOT, sequence: term },
    from: PROBE_INDEX,
    to: PROBE_INDEX,
    anchor: { index: PROBE_INDEX, term },
    bytesMax: 1,
  };
}

/**
 * If this repair request is really a probe for forwarding support, returns the answer that means "this
 * replica accepts forwarded proposals". Otherwise returns null.
 */
export function answerForwardingProbe({ requestId, from }: RepairRequest): RepairAnswer | null {
  return requestId.boot === NO_BOOT && from === PROBE_INDEX
    ? { kind: 'RepairAnswer', requestId, held: false, reason: 'compacted' }
    : null;
}

/**
 * Parses the leader's answer to a probe for forwarding support, which arrives as a repair answer. `takes` is
 * true if it accepts forwarded proposals. Returns null for an ordinary repair answer.
 */
export function parseProbeAnswer(
  answer: RepairAnswer,
): { readonly term: number; readonly takes: boolean } | null {
  const { requestId, held } = answer;
  if (requestId.boot !== NO_BOOT || held) return null;
  return { term: requestId.sequence, takes: answer.reason === 'compacted' };
}
