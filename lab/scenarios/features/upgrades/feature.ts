import { hasFault } from '../../../model/scenario/fault-traits.ts';
import { atIsolation, atTrials } from '../../generators/aims.ts';
import { hasStep } from '../../generators/document.ts';
import type { Feature } from '../contract.ts';
import { withConsistency, withUpgrades } from './generate.ts';
import { withStamps, withTimers } from './generate-trials.ts';
import { consistency, hooks, upgrade } from './settings.ts';
import { Upgrades } from './upgrades.ts';

/**
 * `cluster.hooks`, and the `upgrade` and `consistency` steps.
 * See docs/internals/lab-features.md#upgrades.
 */
export const upgradesFeature: Feature = {
  name: 'upgrades',
  settings: {
    cluster: { hooks },
    timeline: { upgrade: upgrade.optional(), consistency: consistency.optional() },
  },
  generate: withUpgrades,
  isUsed: (document) => hasStep(document, 'upgrade'),
  focusPerMille: 30,
  aim: atTrials,
  situations: {
    'lab/scenarios/features/upgrades/rollout.js': {
      'a version is deployed': 'deploy(machine, version) {',
    },
    'src/node/versions/version-agreement.js': {
      'a trial of a migration fails': [
        '#onTried(poll, outcome, waitMs, stamp) {',
        'outcome.failure !== null',
      ],
      'a leader is deposed during a trial': [
        "if (role !== 'leader' || hardState.term !== this.#term)",
        'this.#trial !== null',
      ],
    },
    'src/node/versions/applied-versions.js': {
      'one activation migrates through two versions': [
        'step = { from, to: from + 1',
        'from > before.stateMachine',
      ],
    },
  },
  notOnProcesses: (scenario) => ({
    '`upgrade` and `consistency` steps: they are skipped': hasFault(scenario, 'upgrade', 'consistency'),
  }),
  simulate: (run) =>
    run.scenario.cluster.hooks !== undefined || hasFault(run.scenario, 'upgrade', 'consistency')
      ? new Upgrades(run)
      : undefined,
};

/** The other uses of `cluster.hooks`. The fuzzer draws them separately, and `upgradesFeature` runs them. */
export const hookFeatures: readonly Feature[] = [
  {
    name: 'consistency',
    generate: withConsistency,
    isUsed: (document) => hasStep(document, 'consistency'),
    focusPerMille: 20,
    aim: atIsolation,
    situations: {
      'lab/scenarios/features/upgrades/divergence.js': {
        'a check or a repair is requested': 'async #call(machine, make) {',
      },
      'src/node/consistency/state-repair.js': {
        'a replica is repaired from a peer': 'return { from: source.id',
        'the leader itself is repaired': "if (core.state.role === 'leader')",
      },
      'src/node/reads/read-queue.js': {
        'an isolated replica refuses a read': ['return this.#isolation === null', 'this.#isolation !== null'],
      },
    },
  },
  {
    name: 'timers',
    generate: withTimers,
    isUsed: ({ cluster }) => 'refused-timers' in Object(cluster.hooks),
    situations: {
      'src/node/time/timed-state.js': {
        'a timer fires': 'this.counts.fired += 1;',
        'a timer fires after a refused one in the same entry': [
          'this.counts.fired += 1;',
          'this.#advanced === TIMER_REFUSED',
        ],
        'a refused call has changes to drop': ['#onFailed = (error) => {', 'this.#changes.length > 0'],
      },
    },
  },
  {
    name: 'stamps',
    generate: withStamps,
    isUsed: ({ cluster }) => 'stamps' in Object(cluster.hooks),
    situations: {
      'src/node/time/stamp-table.js': {
        'a stamp is recorded': 'set(stamp) {',
        'a stamp is restored from a snapshot': 'this.#latest = parseStamp(bytes);',
      },
    },
  },
];
