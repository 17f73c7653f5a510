import { printableBlock } from '../../../src/platform/printable.ts';

/** A bug found in a state machine: its kind, and a message with the specifics. */
export interface Fault {
  readonly kind: FaultKind;
  readonly message: string;
  /** Replaces the rule of `kind`, whose words assume that every replica runs the commands. */
  readonly rule?: string;
  /** The steps of a test case without a cluster, if it has more steps than its commands. */
  readonly steps?: readonly string[];
  /** The difference that a check has seen, without the cause that `message` gives for it. */
  readonly symptom?: string;
  /** The rows that the step before a broken invariant has changed in a definition's tables. */
  readonly written?: { readonly step: string; readonly rows: readonly string[] };
}

export type FaultKind = keyof typeof rules;

/** For each kind of bug, the rule that it violates. */
export const rules = {
  invariant: 'The invariant holds after every command, on every replica.',
  model: "Every result equals the model's result.",
  'command-refused': 'Every command can be written to the log.',
  throws: 'apply() throws only CommandRefused; any other error stops every replica.',
  waits:
    'apply() and query() do not wait for real I/O or timers: a slow replica, or one that replays a command, would get a different result.',
  'time-or-chance':
    'apply() does not read the clock or use randomness: each replica would get a different result.',
  'not-repeatable': 'The same commands in the same order give the same results and the same state.',
  'effect-outside':
    'apply() changes only its own state: every replica applies each command, and applies it again after a restart.',
  'shared-result':
    'A value returned by apply() or query() belongs to the caller and is not shared with the state.',
  'half-done': 'A command or timer that is refused changes nothing.',
  'query-changes': 'query() changes nothing.',
  'snapshot-forgets':
    'A state machine restored from a snapshot behaves like the one that wrote the snapshot.',
  'snapshot-reordered':
    'A state machine restored from a snapshot iterates over its data in the original order.',
  'snapshot-changes':
    'snapshot() does not change the state: each replica takes snapshots at different times.',
  'snapshot-late':
    'A snapshot contains the state at the time snapshot() was called, however late it is read.',
  'restore-keeps': 'restore() replaces the entire previous state.',
  'upgrade-differs':
    'Until a new version is active, the new code treats every command as the previous code does.',
  'upgrade-snapshot':
    'Until a new version is active, the new and the previous code can restore the snapshots of each other.',
  migration:
    'migrate() succeeds, and gives every replica the same state, which snapshots preserve. Its trial has the same outcome, and changes nothing.',
  digest: 'digest() returns a string or bytes, which are equal for equal states.',
  persistence: 'The calls to a persistent state machine succeed while its disk works.',
  'commit-dependent': 'Results and state do not depend on how many commands share a commit().',
  'applied-twice':
    'Only commit() stores the changes of a command; otherwise a restart applies the command twice.',
  'position-apart': 'The data, the position and the records are stored in one atomic step.',
  'restart-forgets': 'After a restart, the state machine has the state that it had committed and synced.',
  'discard-keeps': 'discard() leaves an empty state.',
  'replicas-differ': 'The same commands produce the same results and the same state on every replica.',
  'lost-or-late':
    'Every acknowledged command is in the log exactly once, and clients observe commands in real-time order.',
  mistake: 'A timer fires when its handler means it to, and a migration awaits its loops.',
  stopped: 'No replica stops unexpectedly.',
} as const;

/** Precedes the rule in the first line of a failure's message. */
export const RULE_HEADING = 'This rule was violated: ';

export function ruleOf({ kind, rule }: Fault): string {
  return rule ?? rules[kind];
}

/** Thrown by a check that finds a bug in the state machine. */
export class FaultFound extends Error {
  readonly fault: Fault;
  constructor(fault: Fault) {
    super(fault.message);
    this.name = 'FaultFound';
    this.fault = fault;
  }
}

export function fail(kind: FaultKind, message: string, symptom?: string): never {
  throw new FaultFound({ kind, message, ...(symptom !== undefined && { symptom }) });
}

/**
 * Thrown by `underFaults` when a state machine violates a requirement for replication. The message describes
 * the bug and how to reproduce it.
 */
export class StateMachineAtFault extends Error {
  readonly code = 'KONTIKI_STATE_MACHINE_AT_FAULT';
  readonly kind: FaultKind;
  constructor(message: string, kind: FaultKind) {
    super(printableBlock(message, ''));
    this.name = 'StateMachineAtFault';
    this.kind = kind;
  }
}

/** Reports a call to the state machine whose promise is waiting for real I/O or timers. */
export function failWaiting(call: string): never {
  fail(
    'waits',
    `${call} waits for something outside the simulation: a timer, a disk, the network or another thread`,
  );
}

/** Words the symptom that a table or the result of a query differs between two instances. */
export function describeDivergence(what: string): string {
  return `after the same commands ${what} differs between two state machines`;
}
