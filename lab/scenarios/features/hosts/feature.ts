import type { GroupId } from '../../../../src/raft/identity.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { atQuiescentReads } from '../../generators/aims.ts';
import type { Feature } from '../contract.ts';
import { checkGroups } from './conflicts.ts';
import { withHosts } from './generate.ts';
import { groupName, scenarioOfGroup } from './group-scenario.ts';
import { HostChecks } from './host-checks.ts';
import { OtherGroup } from './other-group.ts';
import { group } from './settings.ts';

/** `cluster.groups` and the `group` faults: every process is a `RaftHost` with a replica of each group. */
export const hostsFeature: Feature = {
  name: 'hosts',
  settings: { timeline: { group: group.optional() } },
  findConflicts: checkGroups,
  generate: withHosts,
  isUsed: ({ cluster, workload }) => 'groups' in cluster && !('placement' in workload),
  excludes: ['membership'],
  focusPerMille: 30,
  aim: atQuiescentReads,
  situations: {
    'lab/scenarios/features/hosts/other-group.js': {
      'a further group commits an entry': ['trace.observe(event);', 'replicas.hasCommitted'],
    },
    'src/host/quiescence-coordinator.js': {
      'a quiescent leader is woken by a silent host': 'const missedTicks = Math.max(0,',
    },
    'src/node/runtime/replica.js': {
      'an overdue replica postpones its state machine': 'this.#postponed.push(effect);',
    },
    'src/node/reads/read-queue.js': {
      'a bounded read wakes a quiescent group': 'if (this.#replica.wakeIfQuiescent())',
    },
    'src/host/group-storage.js': {
      'a group gets a new incarnation': 'async #newIncarnation(',
    },
  },
  notOnProcesses: ({ cluster }) => ({
    '`cluster.groups`: each process runs only the first group': (cluster.groups ?? 1) > 1,
  }),
  simulate: (run) => ((run.scenario.cluster.groups ?? 1) > 1 ? simulateHosts(run) : undefined),
};

function simulateHosts(run: SimulatedRun): Extension {
  const names = Array.from({ length: (run.scenario.cluster.groups ?? 1) - 1 }, (_, at) => groupName(at + 1));
  // These checks expect every host to run every group.
  const checks = run.scenario.workload.placement === undefined ? new HostChecks(run) : undefined;
  let others: readonly OtherGroup[] = [];
  const other = (name: GroupId): OtherGroup => {
    const found = others.find((one) => one.name === name);
    if (found === undefined) throw new RangeError(`there is no group ${name}`);
    return found;
  };
  return {
    groups: names.map((name) => ({
      name,
      stateMachine: (machine, process) => other(name).current.newStateMachine(machine, process),
      isRecreated: () => other(name).generation > 0,
      hasCommitted: () => other(name).replicas.hasCommitted,
      observe: (machine, observation) => other(name).observeReplica(machine, observation),
    })),
    createGroups() {
      others = names.map((name, at) => new OtherGroup(run, name, scenarioOfGroup(run.scenario, at + 1)));
      return others;
    },
    inject: (fault, { on }) =>
      fault.kind === 'group' ? other(fault.group).disrupt(fault.action, on) : undefined,
    drive: ({ name }) => checks && { checkers: checks.checkersOf(name) },
    sample: () => checks?.sample(),
    async checkAtRest() {
      // The operator gives up on a change that takes too long, and reports it.
      await run.runUntil(Infinity, () => others.every(({ membership }) => !membership.isChanging));
      if (!run.isOver()) await checks?.checkAtRest();
    },
  };
}
