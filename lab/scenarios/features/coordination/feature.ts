import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { atCoordination } from '../../generators/aims.ts';
import type { Feature } from '../contract.ts';
import { coordinationCheckers } from './checkers/coordination-checkers.ts';
import { CoordinationHistory } from './checkers/coordination-history.ts';
import { checkCoordination } from './conflicts.ts';
import { withCoordination } from './generate.ts';
import { Participants } from './participants.ts';
import type { CoordinationRecord } from './records.ts';
import { coordination } from './settings.ts';
import { SimulatedCoordination } from './simulated-coordination.ts';

/**
 * `workload.coordination`: participants that use `kontiki/coordination`.
 * See docs/internals/lab-features.md#coordination.
 */
export const coordinationFeature: Feature = {
  name: 'coordination',
  settings: { workload: { coordination } },
  findConflicts: checkCoordination,
  generate: withCoordination,
  isUsed: ({ workload }) => 'coordination' in workload,
  excludes: ['upgrades', 'consistency', 'timers', 'stamps', 'persistence'],
  focusPerMille: 45,
  aim: atCoordination,
  situations: {
    'src/coordination/machine/lock-table.js': {
      'shared and exclusive requests wait for one lock': [
        'if (token === 0)',
        'lock.firstWaiting !== null && lock.firstWaiting.isShared !== isShared',
      ],
      'a waiter leaves the middle of a queue': [
        'const { lock, previous, next } = request;',
        'request.previous && request.next',
      ],
      'a grant is postponed to a later entry': 'if (this.#budget.left === 0)',
    },
    'src/coordination/machine/transaction.js': {
      'a key is put': 'const before = keys.put(key, value, lease);',
      'a transaction is refused after it has written': [
        'keys.rollBack();\n        throw error;\n    }\n    keys.commit(meta);\n    return [',
        'keys.uncommittedChanges > 0',
      ],
      'a transaction reads its own write': [
        "if (step[0] === 'get')\n        return",
        // Only a put of this transaction has a revision that the store has not reached.
        'keys.range(step[1], step[2], step[3])[1].some((item) => item.modRevision > keys.revision)',
      ],
      'a write is fenced off': [
        "if (condition[0] === 'lock')\n        return",
        '!locks.isHeld(condition[1], condition[2])',
      ],
    },
  },
  simulate(run) {
    const spec = run.scenario.workload.coordination;
    return (
      spec && {
        drive: (group) =>
          group.name === firstGroup ? new SimulatedCoordination(spec, run, group) : undefined,
      }
    );
  },
  runOnProcesses({ scenario, cluster, clock, random, connect, record, callReplica }) {
    const spec = scenario.workload.coordination;
    if (spec === undefined) return undefined;
    const history = new CoordinationHistory();
    const participants = new Participants({
      scenario,
      spec,
      connect,
      cluster,
      clock,
      trueNowMs: () => cluster.nowMs,
      random: (participant) => random.stream(`participant ${participant}`),
      record,
      takePartOn: callReplica,
    });
    return Object.assign(participants, {
      checkers: coordinationCheckers(scenario, history),
      replicaModule: new URL('./in-replica.js', import.meta.url).href,
      onRecord: (one: CoordinationRecord, atMs: number) => history.add(one, atMs),
    });
  },
};
