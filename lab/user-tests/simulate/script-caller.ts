import { hooks } from '../../../src/node/base/state-machine.ts';
import { pluginOf } from '../../../src/node/runtime/plugin.ts';
import type { NamedCaller } from '../../../src/platform/grants.ts';
import type { Call } from '../under-faults/cluster/calls.ts';
import type { WitnessedCluster } from '../under-faults/cluster/witnessed-cluster.ts';

/** Returns a call as a member passes it on, which is the form that the checks must repeat. A forbidden call stays as it is. */
export function asAdmitted(
  cluster: WitnessedCluster,
  caller: NamedCaller | undefined,
  { kind, value }: Pick<Call, 'kind' | 'value'>,
): unknown {
  if (caller === undefined) return value;
  const { world } = cluster;
  const [machine] = [world.leader() ?? '', ...world.members].flatMap(
    (id) => cluster.stateMachineOf(id) ?? [],
  );
  try {
    return pluginOf(machine?.[hooks])?.rulesFor?.(caller)[kind](value) ?? value;
  } catch {
    return value;
  }
}
