import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import type { Feature } from '../contract.ts';
import { ApiCalls } from './api-calls.ts';
import { callProperties } from './call-properties.ts';
import { withAdminCalls, withCalls, withWeightLimit } from './generate.ts';
import { serveAdminOn } from './intruder.ts';
import { removeDelays } from './prompt-service.ts';
import { calls } from './settings.ts';

/**
 * `workload.calls`: calls of the rest of the public API, each with a check of its outcome.
 * See docs/internals/lab-features.md#calls.
 */
export const callsFeature: Feature = {
  name: 'calls',
  settings: { workload: { calls } },
  generate: withCalls,
  vary: withWeightLimit,
  companions: ['clients'],
  isUsed: ({ workload }) => 'calls' in workload,
  situations: {
    'lab/scenarios/features/calls/caller.js': {
      'a call reaches a replica or a client': "this.examines('requests-end');",
    },
    'lab/scenarios/features/calls/silent-leader.js': {
      'a client loses only its link to the leader': "caller.examines('avoids-silent-leader');",
    },
    'src/node/proposals/proposal-queue.js': {
      'proposals that wait and that fail are refused together': [
        'const noLeader = leader',
        'new Set(proposals.map((one) => one.waitsForLeader)).size > 1',
      ],
      'a proposal is held during a leadership transfer': 'if (result.reason === OFFER_AGAIN.reason)',
      "a member's own command is too heavy": ['hasRefused ||= refusal !== null;', 'refusal !== null'],
    },
    'src/node/proposals/forwarding/forwarded-proposals.js': {
      'a leader refuses a forwarded command as too heavy': ['return position > 0 ?', 'position === 0'],
    },
    'src/node/clients/client-commands.js': {
      "a client's command is too heavy": "this.#parts.instruments.requestRefused('proposal', error);",
    },
    'src/node/proposals/forwarding/forwarder.js': {
      'the leader changes under a forwarded proposal': 'const hasHandedOver =',
    },
    'src/node/base/pending-requests.js': {
      'a forwarded proposal is applied before its answer arrives':
        'const outcome = this.#recent?.get(index);',
    },
    'src/node/reads/read-queue.js': {
      'a read leaves a batch in which others still wait': [
        'batch.unsettled -= 1;',
        'batch.index === null && batch.unsettled > 1',
      ],
    },
  },
  properties: ({ workload }) => (workload.calls === undefined ? {} : callProperties),
  notOnProcesses: ({ workload }) => ({
    'the calls of `workload.calls`: they are not made': workload.calls !== undefined,
  }),
  simulate({ scenario, simulation, cluster, examined, bursts, runUntil }) {
    if (scenario.workload.calls === undefined) return undefined;
    const { admin } = scenario.workload.calls;
    let first: ApiCalls | undefined;
    return {
      onProcessStart: ({ transport }) => (admin ? serveAdminOn(transport) : {}),
      drive(group) {
        const spec = group.scenario.workload.calls;
        if (spec === undefined) return undefined;
        const driver = new ApiCalls(spec, {
          scenario: group.scenario,
          clock: group.clock,
          replicas: group.replicas,
          random: simulation.random.stream(group.withGroupPrefix('calls')),
          clients: group.clients,
          deliver: (machine, make) => cluster.machine(machine).call(make, group.name),
          addressOf: (machine) => cluster.machine(machine).address,
          connect: (client) => group.connect(client),
          group: group.name,
          platformOf: (client) => group.platformOf(client),
          bursts: (workload) => bursts(group.withGroupPrefix(workload)),
          examined,
          found: (violation) => group.found(violation),
        });
        if (group.name === firstGroup) {
          first = driver;
          cluster.remoteOperator = driver.remote;
        }
        return driver;
      },
      // Removes all delays for a while, and checks that calls then wait for no timer.
      async checkService() {
        const restoreDelays = removeDelays(cluster);
        first?.startPromptCalls();
        await runUntil(Number.POSITIVE_INFINITY, () => !first?.whyNotIdle);
        first?.startCutOffCalls(cluster);
        await runUntil(Number.POSITIVE_INFINITY, () => !first?.whyNotIdle);
        restoreDelays();
      },
    };
  },
};

/** `workload.calls.admin`, which `callsFeature` runs. */
export const adminFeature: Feature = {
  name: 'admin',
  generateLast: withAdminCalls,
  isUsed: ({ workload }) => 'admin' in Object(workload.calls),
  needs: 'calls',
  situations: {
    'lab/scenarios/features/calls/caller.js': {
      'a call of the admin API is made': ["this.examines('requests-end');", "name.startsWith('admin.')"],
    },
    'src/client/admin/targets.js': {
      'the endpoints lead to different clusters': ['const found = targets.map(', 'targets.length > 1'],
    },
    'src/node/admin/change-effect.js': {
      'a retried change looks for its own effect': 'export function hasTakenEffect(',
    },
  },
};
