import type { HooksSpec, MigrationSpec } from '../../../model/scenario/feature-specs.ts';
import type { Fault } from '../../../model/scenario/scenario.ts';
import {
  durationRange,
  expecting,
  flag,
  integer,
  keyword,
  percentage,
  section,
  selector,
} from '../../../model/scenario/settings.ts';

const VERSION_MAX = 100;

const migration = section({
  fails: percentage()
    .prefault('0%')
    .describe(
      'The share of states on which a step of the migration fails. Every command and timer changes the state.',
    ),
  takes: durationRange().prefault('0ms..0ms').describe('The time that a trial takes.'),
  blocks: flag().default(false).describe('Whether a trial blocks the process, as synchronous code does.'),
})
  .transform(({ fails, ...rest }): MigrationSpec => ({ failsPerMille: fails, ...rest }))
  .optional()
  .describe('Gives the state machine a `tryMigrate()` hook, so that the leader tries each migration first.');

/** The schema of `cluster.hooks`. */
export const hooks = section({
  'first-version': integer(1, VERSION_MAX)
    .default(1)
    .describe('The version that every replica runs at first. All later code supports it too.'),
  activation: keyword(['explicit', 'automatic'])
    .default('explicit')
    .describe('The option `versionActivation`.'),
  digest: flag().default(false).describe('Whether the state machine has a `digest()` hook.'),
  isolate: flag().optional().describe('The option `isolateDiverged`. Default: true.'),
  migration,
  stamps: flag()
    .optional()
    .describe('Whether the state machine asks for stamps, which a new cluster activates.'),
  'refused-timers': percentage()
    .optional()
    .describe('Makes each command set a timer, and `timers.fire()` refuse this share of the timers.'),
})
  .transform(
    ({ 'first-version': firstVersion, 'refused-timers': refusedTimersPerMille, ...rest }): HooksSpec => ({
      firstVersion,
      refusedTimersPerMille,
      ...rest,
    }),
  )
  .optional()
  .describe("The hooks of the first group's state machine, for `upgrade` and `consistency` steps.");

/** The schema of a step of a rolling deploy. */
export const upgrade = section({
  on: selector.describe('The replicas that are restarted, or that are asked to activate the version.'),
  do: keyword(['deploy', 'activate', 'dry-run']).describe(
    '`deploy` restarts the replicas with code that supports the versions up to `version`. A machine that is down gets the code for its next start. ' +
      '`activate` calls `activateVersion`, and `dry-run` does so with the option `dryRun`.',
  ),
  version: integer(1, VERSION_MAX).describe('The version of the state machine.'),
})
  .transform(({ on, do: action, version }): Fault => ({ kind: 'upgrade', on, action, version }))
  .describe("Rolls the first group's state machine forward or back. This step takes no `for`.");

/** The schema of a step that makes replicas diverge, or deals with that. */
export const consistency = section({
  on: selector.describe('The replicas that are changed, that run the check, or that are repaired.'),
  do: keyword(['corrupt', 'misapply', 'check', 'repair']).describe(
    '`corrupt` changes the state from outside, in the same way on each selected replica. `misapply` also makes them accept a command that the others refuse. ' +
      '`check` calls `checkConsistency`, and `repair` calls `repairState`.',
  ),
  from: selector.optional().describe('The source of a repair.'),
})
  .refine(
    (step) => (step.do === 'repair') === (step.from !== undefined),
    expecting('`from` together with `do: repair`, and only then', 'do'),
  )
  .transform(({ on, do: action, from = null }): Fault => ({ kind: 'consistency', on, action, from }))
  .describe(
    'Makes replicas of the first group diverge, compares them or repairs them. This step takes no `for`.',
  );
