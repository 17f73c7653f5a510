import type { Scenario } from '../../model/scenario/scenario.ts';
import { parseScenario } from '../../scenarios/parser/parse.ts';
import { expectationsIn } from '../../worlds/world/subjects/limits.ts';
import type { Gap } from '../search/gaps.ts';
import type { UnderFaultsReport } from './options.ts';

/** The work that a passing test has done, beyond the figures of its report. */
export interface Coverage {
  /** The commands that the state machine accepted and refused, with and without a cluster. */
  accepted: number;
  refused: number;
  /** For each command of a definition, its last refusal without a cluster, or null once it has been accepted. */
  readonly handlers: Map<string, string | null>;
  /** The crashes without a cluster that interrupted a visible change of the state. */
  crashedChanges: number;
  /** The restarts in clusters after which a replica continued from its stored state. */
  resumes: number;
  /** Whether queries waited, and no command was seen to answer one. */
  waitsInVain: boolean;
}

/** The work that the options asked for. */
export interface Intent {
  readonly clusters: boolean;
  readonly faults: boolean;
  /** Whether the state machine is persistent, and its replicas are to crash. */
  readonly resumes: boolean;
  readonly isPersistent: boolean;
}

const COMMANDS_MIN = 30;

/** The warning for a replay that passes with another fingerprint. */
export const OTHER_VALUES =
  'the `replay` string no longer gives the values that failed, so the bug may remain. An arbitrary, a schema or the faults have changed: ' +
  'undo that change, or remove `replay` to search again';

/** Returns the reasons why a test that passed has shown little. */
export function warningsOf(
  { commands, faults }: Omit<UnderFaultsReport, 'seed' | 'warnings'>,
  { crashedChanges, resumes, waitsInVain }: Pick<Coverage, 'crashedChanges' | 'resumes' | 'waitsInVain'>,
  intent: Intent,
): string[] {
  const reasons: readonly (readonly [boolean, string])[] = [
    [
      intent.clusters && commands < COMMANDS_MIN,
      `the clusters committed fewer than ${COMMANDS_MIN} commands: raise \`runs\``,
    ],
    [intent.clusters && intent.faults && faults === 0, 'no fault was injected: raise `runs`'],
    [
      intent.clusters && intent.resumes && resumes === 0,
      'no replica restarted from its stored state: raise `runs`',
    ],
    [
      intent.isPersistent && crashedChanges === 0,
      'no command made a visible change to the stored state: pass `queries` that read it, or add a digest() hook',
    ],
    [waitsInVain, 'queries wait, but no command answered one: make `commands` and `queries` match'],
  ];
  return reasons.filter(([holds]) => holds).map(([, warning]) => warning);
}

/** Returns the commands that were always refused. A hand-written state machine counts as having one command. */
export function refusedCommands({ accepted, refused, handlers }: Coverage): Gap[] {
  if (handlers.size === 0 && accepted === 0 && refused > 0) {
    const message = 'every command was refused: make `commands` generate some that succeed';
    return [{ name: 'apply()', message, isByChance: true }];
  }
  return [...handlers].flatMap(([name, refusal]) =>
    refusal === null
      ? []
      : { name, message: `no call of ${name} succeeded, and the last got ${refusal}`, isByChance: true },
  );
}

/** Only `kontiki run` judges a scenario's `expect`. */
export function ignoredExpectations({ expect }: Scenario): string[] {
  const { recoveryWithinMs, ...others } = expect;
  const isDefault = recoveryWithinMs === parseScenario('duration: 1s').expect.recoveryWithinMs;
  const names = expectationsIn(isDefault ? others : expect).join(', ');
  return names === ''
    ? []
    : [`the scenario's \`expect\` (${names}) was not checked: use \`kontiki run --machine\``];
}
