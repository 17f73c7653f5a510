import { OutcomeUnknown } from '../../../../src/common/errors.ts';
import { giveHome } from '../../../../src/common/leases/holder-home.ts';
import { type Envelope, originOf } from '../../../../src/definition/base/envelope.ts';
import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { pick } from '../../generators/families.ts';

const ignore = (): void => {};
const SILENT = { debug: ignore, info: ignore, warn: ignore, error: ignore };
/** The longest delay outlasts every lease. */
const DELAYS_MS = [5, 50, 400, 2500];
/** A holder refuses its own late calls, so only a copy that the network has held up tests the leader's fence. */
const ECHO_PER_MILLE = 400;
const ECHO_MS_MAX = 800;
/** An outage cuts a living process off, often for longer than its leases last. */
const OUTAGE_PER_MILLE = 20;
const OUTAGES_MS = [100, 400, 800];

function isFenced(call: unknown): boolean {
  const { lease, task } = originOf(call as Envelope);
  return lease !== undefined || task !== undefined;
}

/**
 * Wraps a node or a client. A share of its commands loses its answer, gets it late, or reaches the cluster long after its caller
 * has given up. The client's session would hide most of these faults from a worker.
 */
export function unreliableTarget(
  inner: CallTarget,
  { clock, random: parent }: SimulatedThread,
  { isHealed, isClusterLost }: { isHealed(): boolean; isClusterLost(): boolean },
  onProposal: (call: Envelope) => ((error: unknown) => void) | undefined,
): CallTarget {
  const random = parent.stream('answers');
  const perMille = pick(random, [0, 30, 150]);
  let outageEndsAt = -Infinity;
  const isCutOff = (): boolean => {
    if (isHealed()) return false;
    if (isClusterLost()) return true;
    if (clock.now() >= outageEndsAt && random.chance(OUTAGE_PER_MILLE))
      outageEndsAt = clock.now() + pick(random, OUTAGES_MS);
    return clock.now() < outageEndsAt;
  };
  const propose: CallTarget['propose'] = async (call, options) => {
    if (isCutOff()) {
      await sleep(clock, random.integer(1, 50));
      throw new OutcomeUnknown('the lab has dropped the call');
    }
    const sendLater = (delayMs: number): void =>
      void sleep(clock, delayMs).then(() =>
        inner.propose(call, { ...options, signal: undefined }).catch(ignore),
      );
    if (!isHealed() && isFenced(call) && random.chance(ECHO_PER_MILLE))
      sendLater(random.integer(1, ECHO_MS_MAX));
    if (isHealed() || !random.chance(perMille)) return inner.propose(call, options);
    const fault = pick(random, ['late call', 'late answer', 'lost answer']);
    if (fault === 'late call') sendLater(pick(random, DELAYS_MS));
    else {
      const answer = await inner.propose(call, options);
      if (fault === 'late answer') return sleep(clock, pick(random, DELAYS_MS)).then(() => answer);
    }
    throw new OutcomeUnknown('the lab has dropped the answer');
  };
  const target: CallTarget = {
    get clusterId() {
      return inner.clusterId;
    },
    propose(call, options) {
      // The observer comes first, because sending reads signals, which can reveal that a lease has ended.
      const onError = onProposal(call as unknown as Envelope);
      const answer = propose(call, options);
      if (onError !== undefined) answer.catch(onError);
      return answer;
    },
    read: (call, options) => inner.read(call, options),
    subscribe: (stream, options) => inner.subscribe(stream, options),
  };
  giveHome(target, { clock, random: parent.stream('worker'), logger: SILENT });
  return target;
}
