import { messageText } from '../cluster.ts';
import type { RandomScope } from './random-scope.ts';
import { TimedCluster } from './timed-cluster.ts';

/**
 * Removes steps from a failing run for as long as the same checker still fails (delta debugging). It yields each
 * trace that it tried to shorten, so that the caller can stop at any time. Every yielded trace fails.
 */
export function* shrink(
  scope: RandomScope,
  failing: readonly string[],
  checker: string,
): Generator<readonly string[]> {
  let steps = failing;
  for (let size = steps.length >> 1; size >= 1;) {
    const lengthBefore = steps.length;
    for (let at = steps.length - size; at >= 0; at = Math.min(at, steps.length) - size) {
      steps = failingPart(scope, steps.toSpliced(at, size), checker) ?? steps;
      yield steps;
    }
    if (size > 1 || steps.length === lengthBefore) size >>= 1;
  }
}

/**
 * Returns the steps that were taken until the checker failed, or null if it did not. Removing a step changes later
 * messages, so a delivery whose message does not exist takes the latest one of the same kind on the same link.
 */
function failingPart(scope: RandomScope, steps: readonly string[], checker: string): string[] | null {
  const cluster = new TimedCluster(scope);
  const taken: string[] = [];
  for (const step of steps) {
    if (cluster.failure !== null) break;
    const [verb] = step.split(' ', 1);
    if (verb !== 'deliver' && verb !== 'duplicate') {
      const waitedMs =
        verb === 'wait' && taken.at(-1)?.startsWith('wait') ? Number(taken.pop()?.slice(5)) : 0;
      taken.push(waitedMs === 0 ? step : `wait ${waitedMs + Number(step.slice(5))}`);
      cluster.perform(step);
      continue;
    }
    const similar = cluster.find(step);
    const envelope = similar.findLast((one) => step === `${verb} ${messageText(one)}`) ?? similar.at(-1);
    if (envelope === undefined) continue;
    taken.push(`${verb} ${messageText(envelope)}`);
    cluster.deliver(envelope, verb === 'duplicate');
  }
  return cluster.failure?.checker === checker ? taken : null;
}
