// A subject is the user's code that a scenario runs in place of the lab's workload.

import { formatCounted } from '../../../../src/tooling/quantities.ts';
import { isPartialLoss } from '../../../model/scenario/fault-traits.ts';
import type { Expectations, Scenario, TimelineStep } from '../../../model/scenario/scenario.ts';
import { groupsIn, workersNeededBy } from '../../../model/scenario/values/selectors.ts';

export type SubjectKind = 'application' | 'state machine' | 'command';

const OF_ALL = ['partition', 'network', 'disk', 'clock', 'crash', 'close', 'pause', 'wipe', 'hand-over'];
const OF_SIMULATOR = [...OF_ALL, 'suspend', 'crash.power', 'clock.rate', 'network.loss', 'network.duplicate'];

/** The kinds of step that each subject can take, and those of their settings that not all subjects can. */
const STEPS: Readonly<Record<SubjectKind, readonly string[]>> = {
  command: [...OF_ALL, 'leader of'],
  application: [...OF_SIMULATOR, 'leader of'],
  'state machine': [
    ...OF_SIMULATOR,
    'state-machine',
    'membership',
    'upgrade',
    'disk.rot',
    'crash.moves',
    'wipe.joins',
  ],
};

const CHECKED_FOR_ALL = [
  'new-leader-within',
  'step-down-within',
  'recovery-within',
  'unavailable-at-most',
  'settles-within',
  'storage-reopened',
];
const CHECKED_FOR_MACHINES = [
  ...CHECKED_FOR_ALL,
  'membership-within',
  'steps-aside',
  'snapshot-resumed',
  'damage-repaired',
];

/**
 * Returns a sentence for each step and expectation of the scenario that does not work with the subject.
 *
 * @param workers - The number of the subject's workers.
 */
export function findUnsupported(
  { file, timeline, expect, cluster, network }: Scenario,
  subject: SubjectKind,
  workers = 0,
): string[] {
  const isMachine = subject === 'state machine';
  const noun = `${subject === 'application' ? 'an' : 'a'} ${subject}`;
  const steps = timeline.flatMap((step) =>
    unsupportedIn(step, subject).map(
      (name) =>
        `${file}:${step.line}: \`${name}\` cannot be injected into ${noun}${name === 'network.loss' ? ', unless it is 100%' : ''}`,
    ),
  );
  const expectations = expectationsIn(expect)
    .filter((name) => !(isMachine ? CHECKED_FOR_MACHINES : CHECKED_FOR_ALL).includes(name))
    .map((name) => `${file}: \`expect.${name}\` cannot be checked for ${noun}`);
  const spares = cluster.spares > 0 && !isMachine ? [`${file}: ${noun} cannot have \`cluster.spares\``] : [];
  // Without connections that close, the followers notice a crash only at their election timeout.
  const tcp =
    network.tcp && subject === 'application' ? [`${file}: ${noun} cannot have \`network.tcp\``] : [];
  return [
    ...new Set(steps),
    ...findMissingWorkers({ file, timeline }, workers),
    ...expectations,
    ...spares,
    ...tcp,
  ];
}

/** Returns a sentence for each step that selects more workers than there are. */
export function findMissingWorkers(
  { file, timeline }: Pick<Scenario, 'file' | 'timeline'>,
  workers = 0,
): string[] {
  const problems = timeline
    .filter((step) => workersNeededBy(step) > workers)
    .map((step) => {
      const why =
        workers === 0
          ? 'there are none. Run the scenario with `--app`, and a module that has the option `workers`'
          : `the option \`workers\` has only ${workers}`;
      return `${file}:${step.line}: the step needs ${formatCounted(workersNeededBy(step), 'worker')}, but ${why}`;
    });
  return [...new Set(problems)];
}

/** Returns the names of the step's kind and settings that do not work with the subject. */
export function unsupportedIn(step: TimelineStep, subject: SubjectKind): string[] {
  return namesIn(step).filter((name) => !STEPS[subject].includes(name));
}

/** Returns the keys, as a scenario file spells them, of the expectations that are in force. */
export function expectationsIn(expect: Partial<Expectations>): string[] {
  return Object.entries(expect)
    .filter(([, value]) => value !== null && value !== false)
    .map(([key]) =>
      key
        .replace(/(Ms|Bytes)$/, '')
        .replace(/[A-Z]/g, '-$&')
        .toLowerCase(),
    );
}

function namesIn(step: TimelineStep): string[] {
  const {
    power,
    moves,
    joins,
    how,
    ratePerMille = 1000,
    lossPerMille,
    duplicatePerMille,
  } = Object(step.fault);
  const isUsed = {
    [step.fault.kind]: true,
    burst: step.burst,
    'leader of': groupsIn(step).length > 0,
    'crash.power': power,
    'crash.moves': moves,
    'wipe.joins': joins,
    'disk.rot': how === 'rots',
    'clock.rate': ratePerMille !== 1000,
    'network.loss': isPartialLoss(lossPerMille),
    'network.duplicate': duplicatePerMille,
  };
  return Object.entries(isUsed).flatMap(([name, value]) => (value ? [name] : []));
}
