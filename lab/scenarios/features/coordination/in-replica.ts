import type { CoordinationCluster } from '../../../../src/coordination/index.ts';
import type { ReplicaModule } from '../../../worlds/world/processes/extension.ts';
import { CoordinatedKv } from './coordinated-kv.ts';
import { takePart } from './take-part.ts';

/** Runs the coordination state machine in a real replica process, and a participant for each call. */
export const extendReplica: ReplicaModule['extendReplica'] = ({ scenario, nowMs, record }) => {
  const spec = scenario.workload.coordination;
  if (spec === undefined) return {};
  return {
    stateMachine: new CoordinatedKv(spec, record),
    call: (name: string, node, { clock, random }) =>
      takePart(
        {
          name,
          scenario,
          spec,
          cluster: node as unknown as CoordinationCluster,
          clock,
          drifts: false,
          trueNowMs: nowMs,
          random: random.stream(`participant ${name}`),
          record,
        },
        node,
      ),
  };
};
