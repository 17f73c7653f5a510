import type { Mutant } from '../../mutant.ts';

const TRIALS = 'src/sqlite/replica/command-trials.js';
const DECISION = 'docs/internals/decisions/0028-the-leader-tries-writes.md';

/** Bugs in the admission of SQL writes. Service scenarios detect them. */
export const admissionMutants: readonly Mutant[] = [
  {
    name: 'trial-is-discarded-if-a-caller-left',
    description: 'A passed trial is discarded if one of its callers has given up, so a backlog never drains.',
    source: 'Kontiki 0.4.0',
    testOnly: true,
    file: TRIALS,
    edits: [
      {
        find: 'if (isSameState && isSameSeed)',
        plant:
          'if (isSameState && isSameSeed && !offers.some(({ taken }) => taken.some((one) => one.request?.settled)))',
      },
      // That release also tried a member's whole batch at once.
      { find: 'isCut && end.position === 0', plant: 'isCut' },
      {
        find: 'candidates.filter(({ mustWait }) => !mustWait)',
        plant: 'candidates.map((one) => ({ ...one, waitedMs: -Infinity }))',
      },
    ],
  },
  {
    name: 'hung-writer-keeps-leadership',
    description: 'A writer that hangs outside `apply`, as in a trial, does not count as a stall.',
    source: 'Kontiki 0.4.0',
    testOnly: true,
    file: 'src/node/disk/stall-watch.js',
    edits: [{ find: 'if (isAwaited)', plant: 'if (false)' }],
  },
  {
    name: 'trial-begins-before-the-log-is-applied',
    description: 'A trial runs on a state that lacks the writes which are appended but not committed.',
    source: DECISION,
    testOnly: true,
    file: TRIALS,
    edits: [
      {
        find: 'appliedIndex >= log.lastIndex',
        plant: 'appliedIndex >= Math.max(this.#state.commitIndex, this.#with.agreement.foreignIndex)',
      },
    ],
  },
  {
    name: 'untried-writes-are-appended',
    description: 'The writes for which a trial had no time are appended with those that have passed.',
    source: DECISION,
    testOnly: true,
    file: TRIALS,
    edits: [{ find: 'candidates[verdict.passed]', plant: 'undefined' }],
  },
  {
    name: 'partial-answer-is-taken-for-whole',
    description:
      'A follower assumes that the leader has appended its whole batch, and gives callers the results of other entries.',
    source: DECISION,
    testOnly: true,
    file: 'src/node/proposals/forwarding/forwarding.js',
    edits: [{ find: 'answer, answer.count, answer.wanted)', plant: 'answer)' }],
  },
];
