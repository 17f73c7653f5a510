// `kontiki run --machine` tries hundreds of cases without a cluster before the scenario's timeline, and a seed does not say which
// of them fails. A child process therefore repeats that search, and the command's own process runs only the case that it has
// found, or else the timeline. The user's log lines and breakpoints then belong to that case.
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import {
  resultWithoutCluster,
  type ScenarioPlayOptions,
} from '../../../lab/user-tests/under-faults/cluster/scenario-play.ts';
import { replayIn } from '../../../lab/user-tests/under-faults/describe-failure.ts';
import { StateMachineAtFault } from '../../../lab/user-tests/under-faults/fault.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../../../lab/user-tests/under-faults/options.ts';
import {
  playOnMachine,
  type SearchOutcome,
  underFaults,
} from '../../../lab/user-tests/under-faults/under-faults.ts';
import type { RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import { programUrl } from '../../../src/platform/system/node-bundle.ts';

const PROGRAM = programUrl(new URL('./machine-search-program.js', import.meta.url));
const PASSES_ALONE =
  'the case has passed on its own, so its failure needs what earlier cases leave behind, such as the variables of a module';

/**
 * Runs only the case that decides the result of `playOnMachine`. Returns null if the child process has failed, as it does for
 * invalid options. The whole run then shows the reason.
 *
 * @param module - The file whose default export is `given`.
 */
export async function replayOnMachine(
  module: string,
  given: UnderFaultsOptions<AnyStateMachine>,
  scenario: Scenario,
  playOptions: ScenarioPlayOptions,
): Promise<RunResult | null> {
  const { seed, signal } = playOptions;
  const outcome = await searchInChild(module, playOptions);
  signal?.throwIfAborted();
  if (outcome === null) return null;
  if ('traits' in outcome) return playOnMachine({ ...given, scenario }, playOptions, outcome.traits);
  // The result has the search's message, which is the one that `kontiki run` has printed.
  const result = resultWithoutCluster(scenario, seed, outcome);
  try {
    await underFaults({ ...given, replay: replayIn(outcome) });
    return { ...result, notes: [...(result.notes ?? []), PASSES_ALONE] };
  } catch (error) {
    if (error instanceof StateMachineAtFault) return result;
    throw error;
  }
}

function searchInChild(module: string, { seed, signal }: ScenarioPlayOptions): Promise<SearchOutcome | null> {
  return new Promise((resolve) => {
    fork(fileURLToPath(PROGRAM), [module, String(seed)], {
      // The child would otherwise wait for a debugger too.
      execArgv: process.execArgv.filter((option) => !option.startsWith('--inspect')),
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      signal,
    })
      .on('message', (message) => {
        // The user's module may send messages too, such as the `ready` that a process manager expects.
        const { searchOutcome } = Object(message);
        if (searchOutcome !== undefined) resolve(searchOutcome);
      })
      .on('error', () => resolve(null))
      .on('close', () => resolve(null));
  });
}
