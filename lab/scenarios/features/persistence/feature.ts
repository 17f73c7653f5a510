import type { NodeId } from '../../../../src/raft/identity.ts';
import { hasFault } from '../../../model/scenario/fault-traits.ts';
import type { CheckedGroup, GroupDriver, KvCluster } from '../../../worlds/world/simulated/checked-group.ts';
import type { Feature } from '../contract.ts';
import { withPersistence } from './generate.ts';
import { LastCopy } from './last-copy.ts';
import { PersistentState } from './persistent-state.ts';
import { persistence } from './settings.ts';
import { type StateDisk, StateDisks } from './state-disk.ts';

/** `cluster.persistence`: state machines on disks of their own. It also checks the `unmount` fault. */
export const persistenceFeature: Feature = {
  name: 'persistence',
  settings: { cluster: { persistence } },
  generate: withPersistence,
  isUsed: ({ cluster }) => 'persistence' in cluster,
  situations: {
    'src/level/transaction.js': {
      'a command writes': 'put(key, value) {',
      'a command reads its own write': ['let value = this.#writes.has(name)', 'this.#writes.has(name)'],
      'a command reads an uncommitted write of an earlier one': [
        'let value = this.#writes.has(name)',
        'uncommitted.has(name)',
      ],
      "a scan meets its command's deletion": [
        'if (name >= from && (to === null',
        'overlay === this.#writes && value === null',
      ],
      'a command is refused after it has written': ['refuseIfBlamed(error);', 'this.#writes.size > 0'],
    },
    'src/node/persistence/persistent-state.js': {
      'a stored state is ahead of the known commit index': [
        'this.#unconfirmed = position;',
        'position.index > (log.committed?.index ?? 0)',
      ],
      'a stored state has lost its log': 'this.#orphaned = cause;',
      'a stored state is behind the snapshot': "if (reason === 'behind')",
    },
  },
  notOnProcesses: (scenario) => ({
    '`cluster.persistence`: the state is in memory': scenario.cluster.persistence !== undefined,
    '`unmount` steps: they are skipped': hasFault(scenario, 'unmount'),
  }),
  simulate({ scenario, simulation, cluster }) {
    const spec = scenario.cluster.persistence;
    if (spec === undefined)
      return hasFault(scenario, 'unmount') ? { drive: () => driveInMemory(cluster) } : undefined;
    const disks = new StateDisks(simulation, spec);
    return {
      onWiped: (machine) => disks.onWiped(machine),
      protectStates: (machines) => disks.protectOneOf(machines),
      drive: (group) => driveOnDisks(cluster, group, (machine) => disks.of(machine, group.name)),
    };
  },
};

function driveInMemory({ machineIds }: KvCluster): GroupDriver {
  const lastCopy = new LastCopy(machineIds, () => undefined);
  return {
    firstCheckers: [lastCopy],
    onClusterReplaced: (machines, index) => lastCopy.onClusterReplaced(machines, index),
  };
}

function driveOnDisks(
  cluster: KvCluster,
  group: CheckedGroup,
  diskOf: (machine: NodeId) => StateDisk,
): GroupDriver {
  const lastCopy = new LastCopy(cluster.machineIds, diskOf);
  for (const id of cluster.machineIds) {
    diskOf(id).onReplaced = (index) => {
      const message = lastCopy.checkReplacedState(id, index);
      if (message !== null) group.found({ checker: lastCopy.name, message, atMs: cluster.nowMs });
    };
  }
  return {
    firstCheckers: [
      lastCopy,
      new PersistentState({ digestOf: (machine) => group.stateMachineOf(machine), storedOf: diskOf }),
    ],
    wrapStateMachine: (_inner, { machine, process, kv }) => diskOf(machine).newStateMachine(kv, process),
    onClusterReplaced(machines, index) {
      lastCopy.onClusterReplaced(machines, index);
      for (const id of machines) diskOf(id).isOfFormerCluster = true;
    },
    deleteState: (machine) => diskOf(machine).delete(),
  };
}
