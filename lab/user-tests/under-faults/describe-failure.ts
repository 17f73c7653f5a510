import { printBriefly } from '../search/print.ts';
import type { ClusterOutcome } from './cluster/cluster-trial.ts';
import { describeStep } from './cluster/rollout.ts';
import { type Fault, RULE_HEADING, ruleOf } from './fault.ts';
import type { StandaloneFailure } from './standalone/shrink.ts';
import { describeWritten } from './written-rows.ts';

/** The number of command sequences and clusters that were tried before a failure was found. */
export interface Effort {
  readonly sequences: number;
  readonly clusters: number;
}

const COMMANDS_SHOWN = 30;
const LAST_STEPS_SHOWN = 10;
const LINES_MAX = 150;
const LINES_OF_SMALL_CASE = 20;

/**
 * Builds the report of a bug that a single state machine reproduces without a cluster.
 *
 * @param replay - The value of the `replay` option that reproduces the failure.
 */
export function describeStandaloneFailure(
  { fault, trial }: StandaloneFailure,
  effort: Effort,
  replay: string,
): string {
  const { commands, snapshotAfter } = trial;
  const lines = fault.steps?.slice() ?? commands.map((command, at) => `${at + 1}. ${printBriefly(command)}`);
  const next = lines.findIndex((line) => line.startsWith(`${snapshotAfter + 1}. `));
  const markAt = next === -1 ? lines.length : next;
  // Mark where in the command list the snapshot was taken, but only if the bug is in `snapshot` or `restore`.
  // The crash checks choose a point of their own, and name it in their message.
  if (/^(snapshot|restore)/.test(fault.kind) && !fault.message.includes('persistence.open()'))
    lines.splice(markAt, 0, '   -- snapshot taken here --');
  if (fault.kind === 'upgrade-snapshot') lines.splice(markAt, 0, '   -- snapshot taken here --');
  if (fault.steps === undefined && (fault.kind === 'migration' || /\bmigrate\(\)/.test(fault.message)))
    lines.splice(markAt, 0, '   -- new version activated here --');
  return describe(fault, {
    where:
      fault.kind.startsWith('upgrade') || fault.steps !== undefined
        ? 'These commands reproduce the failure without a cluster:'
        : 'A single state machine reproduces the failure with these commands:',
    lines: withoutMiddle(lines),
    effort,
    replay,
  });
}

/** Leaves out the middle of a list that is too long to read. */
function withoutMiddle(lines: readonly string[]): readonly string[] {
  if (lines.length <= LINES_MAX) return lines;
  const kept = COMMANDS_SHOWN / 2;
  return [...lines.slice(0, kept), '...', ...lines.slice(-kept)];
}

export function describeClusterFailure(
  { fault, injections, steps }: ClusterOutcome,
  effort: Effort,
  replay: string,
): string {
  if (fault === null) throw new Error('the cluster trial has no failure to describe');
  const faults = injections.map(({ atMs, healedAtMs, what }) => {
    const until = healedAtMs === null ? '' : ` to ${seconds(healedAtMs)}`;
    return `${seconds(atMs)}${until}  ${describeStep(what)}`;
  });
  const more = steps.length - COMMANDS_SHOWN - LAST_STEPS_SHOWN;
  const shown = more > 1 ? steps.toSpliced(COMMANDS_SHOWN, more, `... ${more} more ...`) : steps;
  return describe(fault, {
    where: `Reproducing the failure needs a cluster, ${faults.length === 0 ? 'without any fault' : 'with these faults'}:`,
    lines: [...faults, 'and these commands, in log order:', ...shown],
    effort,
    replay,
  });
}

interface Evidence {
  readonly where: string;
  readonly lines: readonly string[];
  readonly effort: Effort;
  readonly replay: string;
}

function describe(fault: Fault, { where, lines, effort, replay }: Evidence): string {
  const { sequences, clusters } = effort;
  const tried = [`${sequences} sequences of commands`, ...(clusters === 0 ? [] : [`${clusters} clusters`])];
  const [shrinking] = /\/[^#]*/.exec(replay) ?? [];
  const written = describeWritten(fault);
  return [
    `${RULE_HEADING}${ruleOf(fault)}`,
    `  ${abbreviate(fault.message)}`,
    '',
    where,
    ...(lines.length === 0 ? ['(none)'] : lines).map((line) => `  ${line}`),
    '',
    ...(written.length === 0 ? [] : [...written, '']),
    ...(lines.length > LINES_OF_SMALL_CASE
      ? [
          `A replay with \`timeMs\` shrinks for that long, and may find a smaller case, if you remove ${shrinking} from its string.`,
        ]
      : []),
    `Found after ${tried.join(' and ')}. To reproduce: underFaults({ ..., replay: '${replay}' })`,
  ].join('\n');
}

/** Returns the replay string with which the message of a failure ends. */
export function replayIn({ message }: { readonly message: string }): string {
  return /'([^']*)' \}\)$/.exec(message)?.[1] ?? '';
}

/**
 * Shortens a long message but keeps both of its ends, because the expected value often follows a long actual
 * value.
 */
export function abbreviate(message: string): string {
  if (message.length <= MESSAGE_LENGTH_MAX) return message;
  const half = MESSAGE_LENGTH_MAX / 2;
  const left = message.length - MESSAGE_LENGTH_MAX;
  return `${message.slice(0, half)} (... ${left} characters ...) ${message.slice(-half)}`;
}

const MESSAGE_LENGTH_MAX = 2_000;

const seconds = (ms: number): string => `${(ms / 1000).toFixed(3)} s`;
