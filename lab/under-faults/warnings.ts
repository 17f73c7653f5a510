import { parseScenario } from '../parser/parse.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { expectationsIn } from '../world/subjects/limits.ts';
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
  /** The option `runs`, or 0 without it. */
  readonly runs: number;
  readonly faults: boolean;
  /** Whether the state machine is persistent, and its replicas are to crash. */
  readonly resumes: boolean;
  readonly isPersistent: boolean;
  readonly hasFiles: boolean;
}

/** The number of random command sequences that a test runs if it has the time. */
export const SEQUENCES = 200;
const SEQUENCES_MIN = SEQUENCES / 4;
/** A sequence with files opens dozens of databases, so few of them fit into any usual time budget. */
const SEQUENCES_WITH_FILES_MIN = 3;
const COMMANDS_MIN = 30;

/** The warning for a replay that passes with another fingerprint. */
export const OTHER_VALUES =
  'the `replay` string no longer gives the values that failed, so the bug may remain. An arbitrary, a schema or the faults have changed: ' +
  'undo that change, or remove `replay` to search again';

export const sequencesMin = (hasFiles: boolean): number =>
  hasFiles ? SEQUENCES_WITH_FILES_MIN : SEQUENCES_MIN;

/** Returns the reasons why a test that passed has shown little. */
export function warningsOf(
  { sequences, clusters, commands, faults }: Omit<UnderFaultsReport, 'seed' | 'warnings'>,
  { accepted, refused, handlers, crashedChanges, resumes, waitsInVain }: Coverage,
  intent: Intent,
): string[] {
  const reasons: readonly (readonly [boolean, string])[] = [
    [accepted === 0 && refused > 0, 'every command was refused: make `commands` generate some that succeed'],
    ...refusedHandlers({ handlers }).map((warning) => [true, warning] as const),
    [
      sequences < sequencesMin(intent.hasFiles),
      `the time ran out after ${sequences} of ${SEQUENCES} command sequences: raise \`timeMs\``,
    ],
    [
      intent.clusters && commands < COMMANDS_MIN,
      `the clusters committed fewer than ${COMMANDS_MIN} commands: raise \`timeMs\` or \`runs\``,
    ],
    [clusters < intent.runs, `only ${clusters} of ${intent.runs} clusters ran in time: raise \`timeMs\``],
    [intent.clusters && intent.faults && faults === 0, 'no fault was injected: raise `timeMs`'],
    [
      intent.clusters && intent.resumes && resumes === 0,
      'no replica restarted from its stored state: raise `timeMs` or `runs`',
    ],
    [
      intent.isPersistent && crashedChanges === 0,
      'no command made a visible change to the stored state: pass `queries` that read it, or add a digest() hook',
    ],
    [waitsInVain, 'queries wait, but no command answered one: make `commands` and `queries` match'],
  ];
  return reasons.filter(([holds]) => holds).map(([, warning]) => warning);
}

export function refusedHandlers({ handlers }: Pick<Coverage, 'handlers'>): string[] {
  return [...handlers].flatMap(([name, refusal]) =>
    refusal === null ? [] : `no call of ${name} succeeded, and the last got ${refusal}`,
  );
}

/** The time budget can cut a timeline short, so `underFaults` cannot judge a scenario's `expect`. */
export function ignoredExpectations({ expect }: Scenario): string[] {
  const { recoveryWithinMs, ...others } = expect;
  const isDefault = recoveryWithinMs === parseScenario('duration: 1s').expect.recoveryWithinMs;
  const names = expectationsIn(isDefault ? others : expect).join(', ');
  return names === ''
    ? []
    : [`the scenario's \`expect\` (${names}) was not checked: use \`kontiki run --machine\``];
}
