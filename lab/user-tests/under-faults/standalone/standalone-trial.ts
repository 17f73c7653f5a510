import { printBriefly, printInOrder, printResult } from '../../search/print.ts';
import type { Outcome } from '../cluster/calls.ts';
import { describeDivergence, FaultFound, fail } from '../fault.ts';
import { firstChangedKey } from '../instance/external-state.ts';
import { Instance } from '../instance/instance.ts';
import {
  createModelCheck,
  describeCommand,
  findQueryDifference,
  finishedInstance,
  firstDifference,
  haveDifferentDigests,
  type Reference,
} from '../instance/reference.ts';
import type { Subject } from '../instance/subject.ts';
import { CrashTrial, checkStartsEmpty } from './crash-checks.ts';
import { FirstRun } from './first-run.ts';
import { checkQueries } from './query-checks.ts';
import { checkActivation, checkBeforeActivation } from './replayed-deploy.ts';
import { scramble } from './scramble.ts';
import { SnapshotTrial } from './snapshot-checks.ts';
import { stepsOf, type Trial, type TrialStep } from './trial.ts';
import { UpgradeTrial } from './upgrade-checks.ts';

/**
 * Tests a state machine without a cluster. Several instances apply the same commands under different
 * conditions: normally, at a different time, after a restore from a snapshot, and with callers that mutate
 * the results. All instances must agree. Each run takes a fraction of a millisecond, and most state machine
 * bugs show up here, isolated from any cluster behaviour.
 *
 * @throws FaultFound for the first bug found. The checks are ordered so that causes are reported before their
 *   symptoms.
 */
export async function runStandaloneTrial(subject: Subject, trial: Trial): Promise<void> {
  const { snapshotAfter, queries } = trial;
  const { isDefined, hasPrevious, versions } = subject;
  subject.beginCase();
  const run = new FirstRun(subject);
  await run.steps.explain(async () => {
    const reference = await runReference(subject, run, stepsOf(trial));
    await checkLatestVersion(subject, reference, run.countAmong(snapshotAfter), queries);
  });
  if (!isDefined) await new UpgradeTrial(subject, run.commands, snapshotAfter, queries).run();
  if (isDefined && hasPrevious)
    await checkBeforeActivation(subject, trial, (upgrade) => upgrade.compareCodes());
  if (isDefined && versions.before < versions.after) await checkActivation(subject, trial);
  subject.endCase();
}

async function checkLatestVersion(
  subject: Subject,
  reference: Reference,
  snapshotAfter: number,
  queries: readonly unknown[],
): Promise<void> {
  await checkTimers(subject, reference);
  checkResultsAreStable('apply()', reference.outcomes);
  await checkNoSideEffects(subject, reference);
  await checkDeterminism(subject, reference);
  if (queries.length > 0) checkResultsAreStable('query()', await checkQueries(subject, reference, queries));
  await checkRefusalsAreAtomic(subject, reference, queries);
  await checkQueryDeterminism(subject, reference, queries);
  await checkResultsAreNotShared(subject, reference, queries);
  if (reference.instance.hasSnapshots)
    await new SnapshotTrial(subject, reference, snapshotAfter, queries).run();
  if (subject.isPersistent)
    await new CrashTrial(subject, reference, queries).run(Math.floor(snapshotAfter / 2));
  else if (subject.hasFiles) await checkStartsEmpty(subject, reference, queries);
}

async function runReference(
  subject: Subject,
  run: FirstRun,
  drawn: readonly TrialStep[],
): Promise<Reference> {
  const { instance, commands } = run;
  await instance.ready;
  const checkAgainstModel = createModelCheck(subject);
  const outcomes: Outcome[] = [];
  for (const step of drawn) {
    const bytes = await run.next(...step);
    if (bytes === null) continue;
    const before = commands.slice(0, outcomes.length);
    const outcome = await instance.apply(bytes).catch(async (error: unknown) => {
      if (error instanceof FaultFound) throw error;
      const field = await findPartialChange(subject, before, bytes);
      const partialHint =
        field === null ? '' : ` after it had changed ${field}, which leaves the command partly applied`;
      return run.failThrown(error, partialHint);
    });
    outcomes.push(outcome);
    subject.count(bytes, outcome);
    checkAgainstModel(bytes, outcome.text);
    run.checkTimers();
    const broken =
      outcomes.length === drawn.length
        ? await checkInvariantIsReadOnly(subject, instance)
        : await subject.awaitInvariant(instance);
    if (broken === null) continue;
    const field = outcome.kind === 'refusal' ? await findPartialChange(subject, before, bytes) : null;
    if (field !== null) failPartialChange(subject, bytes, field);
    run.failInvariant(broken);
  }
  subject.externalState.constants.review();
  const state = subject.stateOf(instance.machine);
  for (const text of state.values()) subject.bytesHandled += text.length;
  return { commands, outcomes, instance, state };
}

/**
 * Evaluates the invariant, and throws if doing so mutates the state machine. Such an invariant would make a
 * correct state machine appear buggy.
 */
async function checkInvariantIsReadOnly(subject: Subject, instance: Instance): Promise<string | null> {
  const { machine } = instance;
  const before = subject.stateOf(machine, printInOrder);
  const broken = await subject.awaitInvariant(instance);
  const field = firstChangedKey(before, subject.stateOf(machine, printInOrder));
  if (field === null) return broken;
  throw new TypeError(`invariant: the function changes ${field} of the state machine, but must only read it`);
}

/**
 * Checks that timers set by `apply` do not change the state, because they fire at a different time on each
 * replica.
 */
async function checkTimers(subject: Subject, { instance, state }: Reference): Promise<void> {
  for (const { where, run } of instance.timers) {
    await run();
    const field = firstChangedKey(state, subject.stateOf(instance.machine));
    if (field === null) continue;
    fail(
      'waits',
      `apply() sets a timer, at ${where}, which changes ${field} later, at a different time on each replica`,
    );
  }
}

/**
 * Returns the field that a refused or throwing command changed before it failed, or null if no change is
 * visible.
 */
async function findPartialChange(
  subject: Subject,
  before: readonly Uint8Array[],
  failing: Uint8Array,
): Promise<string | null> {
  const instance = new Instance(subject, 1);
  await instance.ready;
  for (const bytes of before) await instance.attempt(bytes);
  const state = subject.stateOf(instance.machine);
  await instance.attempt(failing);
  return firstChangedKey(state, subject.stateOf(instance.machine));
}

function failPartialChange(subject: Subject, bytes: Uint8Array | undefined, what: string): never {
  fail(
    'half-done',
    `apply(${describeCommand(subject, bytes)}) was refused after it had already changed ${what}: validate the command before changing any state`,
    `the refused command ${describeCommand(subject, bytes)} has changed ${what}`,
  );
}

/**
 * Checks that the objects that `apply()` or `query()` returned were not mutated by later commands, which
 * happens if they are part of the state machine's state.
 */
function checkResultsAreStable(call: 'apply()' | 'query()', outcomes: readonly Outcome[]): void {
  for (const { kind, text, value } of outcomes) {
    if (kind === 'result' && printResult(value) !== text) {
      fail(
        'shared-result',
        `${call} returned ${text}, which changed to ${printResult(value)} as later commands were applied, because it is part of the state. Return a copy, or plain data, which a node copies`,
      );
    }
  }
}

/**
 * Checks that a second instance, with a different clock and random seed, produces the same results and state.
 */
async function checkDeterminism(subject: Subject, reference: Reference): Promise<void> {
  const again = new Instance(subject, 2);
  const differs = await firstDifference(subject, again, reference, 0);
  if (differs !== null) failNondeterministic(subject, reference.instance, again, differs);
  const field = firstChangedKey(reference.state, subject.stateOf(again.machine));
  if (field !== null) failNondeterministic(subject, reference.instance, again, describeDivergence(field));
  if (!(await haveDifferentDigests(reference.instance, again))) return;
  // The fields of a persistent state machine do not show that its states are equal.
  if (subject.isPersistent && (again.uses.first.apply ?? again.uses.first.migrate) !== null)
    failNondeterministic(subject, reference.instance, again, describeDivergence('digest()'));
  fail('digest', describeDivergence('digest()'));
}

/**
 * Checks that two instances with different clocks and random seeds give the same query results after the same
 * commands. This detects divergence in private state, which comparing fields cannot see. Earlier checks have
 * established that queries do not change the state.
 */
async function checkQueryDeterminism(
  subject: Subject,
  { commands }: Reference,
  queries: readonly unknown[],
): Promise<void> {
  const [one, again] = [new Instance(subject, 1), new Instance(subject, 2)];
  for (const bytes of commands) for (const instance of [one, again]) await instance.attempt(bytes);
  const answer = await findQueryDifference(subject, [one, again], queries);
  if (answer !== null) failNondeterministic(subject, one, again, describeDivergence(answer));
}

export function failNondeterministic(subject: Subject, one: Instance, other: Instance, what: string): never {
  const use = one.uses.first.apply ?? other.uses.first.apply;
  if (use !== null) {
    const others = subject.uses
      .describe(use)
      .map((text) => `. Also, ${text}`)
      .join('');
    fail(
      'time-or-chance',
      `${what}. apply() calls ${use.what}, at ${use.where}; have the proposer put that value into the command${others}`,
    );
  }
  const { migrate: callInMigrate, setup: callInSetup } = one.uses.first;
  if (callInMigrate !== null)
    fail('migration', `${what}. migrate() calls ${callInMigrate.what}, at ${callInMigrate.where}`);
  const creationHint =
    callInSetup === null
      ? ''
      : `; or on ${callInSetup.what}, which is called when the state machine is created, at ${callInSetup.where}`;
  const outside = 'external state that the first run changed, or on randomness that cannot be reproduced';
  fail('not-repeatable', `${what}. apply() depends on ${outside}${creationHint}`, what);
}

async function checkNoSideEffects(subject: Subject, { commands }: Reference): Promise<void> {
  const { externalState } = subject;
  const instance = new Instance(subject, 3);
  // These commands have already been applied once, on another instance, which filled any shared cache. If an
  // object outside the state machine changes again now, that is a real side effect.
  const before = externalState.capture();
  // Ignore the commands' results here, because this check looks only for side effects. Later checks compare
  // the results.
  for (const bytes of commands) await instance.attempt(bytes);
  const changedValue = firstChangedKey(before, externalState.capture());
  if (changedValue === null) return;
  fail(
    'effect-outside',
    `apply() changes \`${changedValue}\`, which is outside the state machine, and changes it again each time the same commands are applied`,
  );
}

/**
 * Checks that refused commands and timers change nothing: an instance that skips them must behave identically. A
 * second run skips only the first of them, because later ones may mask its effect.
 */
async function checkRefusalsAreAtomic(
  subject: Subject,
  reference: Reference,
  queries: readonly unknown[],
): Promise<void> {
  const { commands, outcomes } = reference;
  const refused = [...outcomes.keys()].filter((at) => outcomes[at]?.kind === 'refusal');
  const timers = reference.instance.time.timed.refused;
  if (refused.length + timers.length === 0) return;
  const withRefused = await finishedInstance(subject, reference);
  const findEffect = async (instance: Instance, skipped: readonly number[]): Promise<string | null> => {
    const differs = await firstDifference(subject, instance, reference, 0, new Set(skipped));
    const field = firstChangedKey(reference.state, subject.stateOf(instance.machine));
    const answer = await findQueryDifference(subject, [withRefused, instance], queries);
    return field ?? answer ?? (differs === null ? null : 'something');
  };
  for (const skipped of allAndFirst(refused)) {
    const what = await findEffect(new Instance(subject, 1), skipped);
    if (what !== null) failPartialChange(subject, commands[skipped[0] ?? 0], what);
  }
  for (const skipped of allAndFirst(timers)) {
    const instance = new Instance(subject, 1);
    instance.time.timed.skipped = skipped;
    const what = await findEffect(instance, []);
    if (what === null) continue;
    fail(
      'half-done',
      `timers.fire() refused the timer ${printBriefly(skipped[0]?.name)} after it had already changed ${what}: decide before changing any state`,
    );
  }
}

function allAndFirst<T>(items: readonly T[]): (readonly T[])[] {
  return [items, items.slice(0, 1)].slice(0, items.length);
}

/** Checks that a caller can mutate the results of `apply` and `query` without affecting the state machine. */
async function checkResultsAreNotShared(
  subject: Subject,
  reference: Reference,
  queries: readonly unknown[],
): Promise<void> {
  for (const call of queries.length === 0 ? ['apply()'] : ['apply()', 'query()']) {
    const instance = new Instance(subject, 1);
    await instance.ready;
    const undo: (() => void)[] = [];
    let isSame = true;
    for (const [at, bytes] of reference.commands.entries()) {
      const outcome = await instance.attempt(bytes);
      isSame &&= outcome.text === reference.outcomes[at]?.text;
      if (call === 'apply()') scramble(outcome.value, undo);
      else for (const query of queries) scramble((await instance.query(query)).value, undo);
    }
    isSame &&= firstChangedKey(reference.state, subject.stateOf(instance.machine)) === null;
    // Undo the deliberate mutations of the results, because a result may be an object that the rest of the
    // program shares.
    for (const restore of undo.reverse()) restore();
    if (isSame) continue;
    fail(
      'shared-result',
      `mutating the result of ${call} changes the later behaviour of that replica, because the state machine still uses the returned object. Return a copy, or plain data, which a node copies`,
    );
  }
}
