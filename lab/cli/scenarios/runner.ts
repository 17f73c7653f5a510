import type { Scenario } from '../../scenario/scenario.ts';
import type { RunResult } from '../../world/results/run-result.ts';
import type { PlayOptions } from '../../world/scenario-run.ts';

/** Runs one scenario with one seed. Rejects only if the lab itself fails or the run is aborted. */
export type Runner = (
  scenario: Scenario,
  options: { readonly seed: number; readonly tellsSteps?: boolean } & Pick<
    PlayOptions,
    'onProgress' | 'signal' | 'observe' | 'onOperations'
  >,
) => Promise<RunResult>;

/** Where scenarios run: in the simulator, or on real processes on this machine. */
export interface ChosenWorld {
  readonly ok: true;
  readonly runner: Runner;
  readonly time: 'virtual' | 'real';
  /** The command-line options that select this world again. */
  readonly options: readonly string[];
  /** Returns a message for each command-line option that does not fit the scenario. */
  readonly mismatches: (scenario: Scenario) => readonly string[];
}

export interface InvalidWorld {
  readonly ok: false;
  readonly problems: readonly string[];
}
