import type { SessionOutcome } from '../../../../src/common/sessions/session-outcome.ts';
import type { WritesEntry } from '../../../../src/definition/protocol/writes-entry.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Entry, Index, Position, Term } from '../../../../src/raft/log/entry.ts';
import {
  type Activation,
  type ContentPart,
  initialVersions,
  parseActivation,
  parseContentRecord,
  parseStampRecord,
  type Stamp,
} from '../../../../src/storage/library-format.ts';
import { parseTimeRecord, type TimeRecord } from '../../../../src/storage/time-record.ts';
import { commandIn } from '../../../worlds/checkers/applied-command.ts';
import { describeQuery, printBriefly } from '../../search/print.ts';
import type { Chance, CommittedCall } from '../committed.ts';
import { fail } from '../fault.ts';
import type { DatedMachine } from '../instance/handler-date.ts';
import { BLANK, Instance } from '../instance/instance.ts';
import { NEW_YEAR_2026 } from '../instance/instance-time.ts';
import { createModelCheck, isReplicaSpecific } from '../instance/reference.ts';
import type { Code, Subject } from '../instance/subject.ts';
import { internalsOf, type UntypedStateMachine } from '../instance/untyped-machine.ts';
import { StepList } from '../step-list.ts';
import type { LateTimer } from '../timers/late-timer.ts';
import { Lateness } from '../timers/lateness.ts';
import { checkTables } from '../writes/faults.ts';
import { invariantVersion } from '../writes/invariant-version.ts';
import { brokenInvariant, type WrittenRows, watchRows } from '../written-rows.ts';
import { type Call, hasReceived, type Outcome, textOf } from './calls.ts';
import { HandlerDates, type HandlerStep } from './handler-dates.ts';
import { operationOf, TIMER_OPERATION, userBytes } from './sent-command.ts';

/**
 * Checks that the clients' history is linearizable (Herlihy and Wing). No search is needed, because the log
 * gives the order of the writes. A fresh state machine replays the log once, and the following must hold:
 *
 * - For each entry, every replica's result and the client's response equal the fresh state machine's result.
 * - Every acknowledged command is in the log exactly once, after all commands that were acknowledged before
 *   it was called.
 * - Every query result matches the state after some entry. That entry must be no older than what earlier
 *   calls had observed, and some replica must have applied it before the query returned. The earliest
 *   matching entry is chosen, which constrains later queries the least.
 */
export class LogWitness {
  /** Whether the replay of the log has met a command that the state machine did not refuse. */
  hasAccepted = false;
  readonly dates = new HandlerDates();
  readonly #subject: Subject;
  /** The entries that any replica has written. An index and a term identify an entry (Raft paper, section 5.3). */
  readonly #written = new Map<`${Index}/${Term}`, Entry>();
  readonly #committed = new Map<Index, CommittedEntry>();
  readonly #activations = new Map<Index, AppliedActivation>();
  readonly #stamps = new Map<Index, AppliedStamp>();
  #active: Activation = initialVersions;
  readonly #timeRecords = new Map<Index, AppliedTimeRecord>();
  readonly #migrationParts = new Map<Index, AppliedPart>();
  /** The names of the timers that each time record has fired on the replicas. */
  readonly #timers = new Map<Index, Set<string>>();
  /** The sources of ids that each command had in its latest run, by operation. */
  readonly #chances = new Map<number, Chance>();
  readonly #sent: (operation: number) => unknown;

  /** @param sent - Returns the command of a call. An entry that holds a handler's writes does not have it. */
  constructor(subject: Subject, sent: (operation: number) => unknown) {
    this.#sent = sent;
    this.#subject = subject;
  }

  /** The applied commands, in log order. */
  get commands(): unknown[] {
    return this.#inOrder()
      .filter(hasCaller)
      .map((entry) => this.#commandOf(entry));
  }

  /** The circumstances of `commands`. */
  get committedCalls(): CommittedCall[] {
    return this.#inOrder()
      .filter(hasCaller)
      .map(({ bytes, index, atMs }) => this.circumstancesOf(operationOf(bytes), index, atMs));
  }

  circumstancesOf(operation: number, index: Index, atMs: number): CommittedCall {
    return { ...this.#chances.get(operation), atMs, version: this.versionAt(index) };
  }

  noteChance(step: HandlerStep, chance: Chance): void {
    if ('operation' in step) this.#chances.set(step.operation, chance);
  }

  /** Lists the commands, timers and activations in log order. */
  stepsUpTo(last: Index): StepList {
    const steps = new StepList(this.#subject);
    const indexes = [...this.#committed.keys(), ...this.#timers.keys(), ...this.#activations.keys()];
    for (const index of indexes.filter((one) => one <= last).sort((a, b) => a - b))
      this.#addSteps(steps, index);
    return steps;
  }

  #addSteps(steps: StepList, index: Index): void {
    const entry = this.#committed.get(index);
    const version = this.versionAt(index);
    if (version > Math.max(this.versionAt(index - 1), this.#subject.versions.before)) {
      steps.addActivation(version);
      steps.noteDate(this.dates.seenBy({ activation: version }));
    }
    const addTimer = (timer: string): void => {
      steps.addTimer(timer);
      steps.noteDate(this.dates.seenBy({ timer }, index));
    };
    for (const name of this.#timers.get(index) ?? []) addTimer(name);
    if (entry === undefined) return;
    if (hasCaller(entry)) {
      steps.addCommand(this.#commandOf(entry));
      steps.noteDate(this.dates.seenBy({ operation: operationOf(entry.bytes) }));
    } else addTimer(timerOf(this.#subject.decode(userBytes(entry.bytes)) as WritesEntry));
  }

  /** Returns a state machine that has applied the entry at `index`, with the date at which that entry was made. */
  dated(machine: UntypedStateMachine, index: Index): DatedMachine {
    const { dates } = this;
    const { logsWrites, hasSimulatedDates } = this.#subject;
    return {
      machine,
      get dateMs() {
        return logsWrites || hasSimulatedDates ? (dates.upTo(index) ?? NEW_YEAR_2026) : null;
      },
    };
  }

  onTimer(index: Index, name: string): void {
    this.#timers.getOrInsert(index, new Set()).add(name);
  }

  /** The number of commands that were applied under `version` or a later one. */
  countUnder(version: number): number {
    return [...this.#committed.values()]
      .filter(hasCaller)
      .filter(({ index }) => this.versionAt(index) >= version).length;
  }

  /** Returns the version that is active after the entry at `index`. */
  versionAt(index: Index): number {
    return Math.max(
      1,
      ...[...this.#activations.values()].map((one) => (one.index <= index ? one.activation.stateMachine : 1)),
    );
  }

  onWritten(entries: readonly Entry[]): void {
    for (const entry of entries) this.#written.set(`${entry.index}/${entry.term}`, entry);
  }

  /**
   * Records that a persistent state machine stores its state after an entry. A replica reports the entry as applied
   * only when that call returns. If it crashes in between, it resumes with the entry's effect, and never reports it.
   */
  onStoring({ index, term }: Position, isExecuted: boolean, atMs: number): void {
    const entry = this.#written.get(`${index}/${term}`);
    if (entry?.kind === 'session') this.#onLibraryRecord(entry, atMs);
    const bytes = entry && isExecuted ? commandOf(entry) : null;
    if (bytes !== null && !this.#committed.has(index))
      this.#committed.set(index, { index, term, bytes, atMs, first: null });
  }

  /**
   * Records that a replica applied an entry.
   *
   * @throws FaultFound if another replica had a different command or result at the same index.
   */
  onApplied(replica: NodeId, entry: Entry, result: unknown, atMs: number, code: Code): void {
    if (entry.kind === 'session') this.#onLibraryRecord(entry, atMs);
    const executed = executedBy(entry, result);
    if (executed === null) return;
    const { bytes, text } = executed;
    const { index, term } = entry;
    const known = this.#committed.get(index) ?? { index, term, bytes, atMs, first: null };
    const first = known.first ?? { text, by: replica, code };
    this.#committed.set(index, { ...known, first });
    if (Buffer.compare(known.bytes, bytes) !== 0) {
      fail(
        'lost-or-late',
        `${replica} and ${known.first?.by ?? 'another replica'} applied different commands as entry ${index}`,
      );
    }
    if (first.text === text) return;
    if (first.code !== code) this.#failBetweenCodes(known, first, text, code);
    fail(
      'replicas-differ',
      `${this.#describeCommand(known)} returned ${first.text} on ${first.by}, but ${text} on ${replica}`,
    );
  }

  #onLibraryRecord({ index, term, payload }: Extract<Entry, { kind: 'session' }>, atMs: number): void {
    const [activation, record, stamp] = [
      parseActivation(payload),
      parseTimeRecord(payload),
      parseStampRecord(payload),
    ];
    if (record !== null && !this.#timeRecords.has(index))
      this.#timeRecords.set(index, { index, term, record, atMs });
    if (stamp !== null) this.#stamps.set(index, { index, stamp });
    const part = this.#subject.logsWrites ? parseContentRecord(payload) : null;
    if (part !== null) this.#migrationParts.set(index, { index, part });
    if (activation === null || !isAdvance(activation, this.#active)) return;
    this.#activations.set(index, { index, term, activation, atMs });
    this.#active = {
      ...this.#active,
      ...activation,
      format: Math.max(activation.format, this.#active.format),
      stateMachine: this.versionAt(index),
    };
  }

  /**
   * Checks the history. Call it after the last client call has finished.
   *
   * @returns An instance with the state that all replicas should be in.
   * @throws FaultFound if the history is not linearizable.
   */
  async check(calls: readonly Call[]): Promise<Instance> {
    const log = this.#inOrder();
    const positions = this.#positionsOf(log, calls);
    this.#subject.beginCase();
    const instance = new Instance(this.#subject, 9, { version: BLANK });
    // The model describes the latest version, so it cannot follow a log that begins under an earlier one.
    const { before, after } = this.#subject.versions;
    const checkAgainstModel = before === after ? createModelCheck(this.#subject) : null;
    const queries = calls
      .filter(
        ({ kind, response, isUnchecked }) => kind === 'query' && !isUnchecked && response?.kind === 'answer',
      )
      .map(
        (call): QueryCheck => ({ call, from: positionKnownBefore(call, positions, calls), position: null }),
      )
      .sort((a, b) => a.call.calledAtMs - b.call.calledAtMs);
    let position = 0;
    await instance.ready;
    for (const entry of this.#entriesFor(instance)) {
      await this.#matchQueries(instance, queries, position, entry.atMs);
      const writtenRows = watchRows(instance.machine);
      const outcome = await applyEntry(instance, entry);
      if (outcome !== null && 'bytes' in entry) {
        this.#checkOutcome(entry, outcome, calls);
        checkAgainstModel?.(userBytes(entry.bytes), outcome.text);
        position += 1;
      }
      await this.#checkState(instance, entry.index, writtenRows);
    }
    await this.#matchQueries(instance, queries, position, Number.POSITIVE_INFINITY);
    this.#subject.endCase();
    return instance;
  }

  /** Replays the log, and returns the timer that was furthest behind its deadline, if any. */
  async findLateTimer(): Promise<LateTimer | null> {
    const instance = new Instance(this.#subject, 9, { version: BLANK });
    const lateness = new Lateness();
    let dateMs = 0;
    await instance.ready;
    const hasDates = this.dates.upTo(Number.POSITIVE_INFINITY) !== null;
    for (const entry of this.#entriesFor(instance)) {
      dateMs = Math.max(dateMs, hasDates ? (this.dates.at(entry.index) ?? 0) : entry.atMs);
      lateness.before(instance, dateMs);
      await applyEntry(instance, entry);
      lateness.after(instance, dateMs);
    }
    return lateness.latest;
  }

  /** Yields the entries that can change the state, and gives `instance` the stamps and the parts of migrations between them. */
  *#entriesFor(instance: Instance): Generator<StateEntry> {
    const entries = [
      ...this.#committed.values(),
      ...this.#activations.values(),
      ...this.#timeRecords.values(),
      ...this.#stamps.values(),
      ...this.#migrationParts.values(),
    ];
    for (const entry of entries.sort((a, b) => a.index - b.index)) {
      if ('stamp' in entry) instance.time.stamps.follow(entry.stamp);
      else if ('part' in entry) internalsOf(instance.machine)?.evaluation?.storePart(entry.part);
      else yield entry;
    }
  }

  /**
   * Checks the states that the replicas cannot show. A persistent state can be read only between batches, and the previous
   * definition may lack the tables that the invariant reads. Nor does a replica keep the tables from before a step.
   */
  async #checkState(instance: Instance, index: Index, writtenRows: WrittenRows): Promise<void> {
    const { isPersistent, isDefined, logsWrites, versions } = this.#subject;
    if (logsWrites) checkTables(this.#subject, instance);
    const since = logsWrites ? invariantVersion(instance.machine) : versions.after;
    if (!(isPersistent || isDefined) || this.versionAt(index) < since) return;
    const broken = await this.#subject.awaitInvariant(this.dated(instance.machine, index));
    if (broken === null) return;
    const step = this.stepsUpTo(index).last;
    throw brokenInvariant(`${broken}, after ${step}, at entry ${index}`, step, writtenRows());
  }

  /**
   * Matches the open queries with the state after `position` commands.
   *
   * @param nextAtMs - When the first replica moved on from that state.
   */
  async #matchQueries(
    instance: Instance,
    queries: readonly QueryCheck[],
    position: number,
    nextAtMs: number,
  ): Promise<void> {
    for (const query of queries) {
      if (query.position !== null || position < query.from || position < earliestPosition(query, queries))
        continue;
      const { value, response } = query.call;
      const outcome = await instance.queries.ask(value);
      // The query may never have met this state, so an error here is no fault.
      this.#subject.queryErrors?.judge(value, outcome, instance);
      // A query may use the clock or randomness. Its result then cannot be reproduced, so any result is
      // accepted. The same holds for a query that waits here: its answer depends on where a replica's batch ended.
      if (
        hasReceived(query.call, outcome) ||
        outcome.kind === 'waiting' ||
        instance.queries.isNondeterministic
      )
        query.position = position;
      else if (nextAtMs > (response?.atMs ?? 0)) {
        if (!(await isReplicaSpecific(this.#subject, value))) {
          const symptom = `${describeQuery(value)} returned ${response?.text}, which matches no state between its call and its return`;
          fail('lost-or-late', symptom, symptom);
        }
        query.position = position;
      }
    }
  }

  #failBetweenCodes(known: CommittedEntry, first: Reported, text: string, code: Code): never {
    fail(
      'upgrade-differs',
      `apply(${this.#describeCommand(known)}) returned ${first.text} in the ${first.code} code, but ${text} in the ${code} code`,
    );
  }

  /** Compares the outcome of an entry's replay with those of the replicas and the caller. */
  #checkOutcome(entry: CommittedEntry, outcome: Outcome, calls: readonly Call[]): void {
    const { first } = entry;
    const { text } = outcome;
    this.hasAccepted ||= outcome.kind === 'result' && hasCaller(entry);
    const call = `apply(${this.#describeCommand(entry)})`;
    if (first !== null && text !== first.text) {
      if (first.code === 'previous') this.#failBetweenCodes(entry, first, text, 'new');
      fail(
        'replicas-differ',
        `${call} returned ${first.text} on ${first.by}, but ${text} on a state machine that was never restarted`,
      );
    }
    const made = calls[operationOf(entry.bytes)];
    if (made?.response?.kind === 'answer' && !hasReceived(made, outcome)) {
      fail('replicas-differ', `${call} returned ${text}, but its caller received ${made.response.text}`);
    }
  }

  /**
   * Returns the 1-based position of each command in the log, by operation number, and checks those positions
   * against the clients' responses.
   */
  #positionsOf(log: readonly CommittedEntry[], calls: readonly Call[]): ReadonlyMap<number, number> {
    const positions = new Map<number, number>();
    for (const [at, entry] of log.entries()) {
      if (!hasCaller(entry)) continue;
      const operation = operationOf(entry.bytes);
      if (positions.has(operation)) fail('lost-or-late', `${this.#describeCommand(entry)} was applied twice`);
      positions.set(operation, at + 1);
      if (calls[operation]?.response?.kind === 'refused') {
        fail('lost-or-late', `${this.#describeCommand(entry)} was refused, but was applied anyway`);
      }
    }
    const acknowledged = calls.filter(
      ({ kind, response }) => kind === 'command' && response?.kind === 'answer',
    );
    for (const { operation, value } of acknowledged) {
      if (!positions.has(operation))
        fail('lost-or-late', `${printBriefly(value)} was acknowledged and is lost`);
    }
    for (const call of acknowledged) {
      if ((positions.get(call.operation) ?? 0) < positionKnownBefore(call, positions, calls)) {
        fail(
          'lost-or-late',
          `${printBriefly(call.value)} was sent after another command had been acknowledged, but comes before that command in the log`,
        );
      }
    }
    return positions;
  }

  #inOrder(): CommittedEntry[] {
    return [...this.#committed.values()].sort((a, b) => a.index - b.index);
  }

  #describeCommand(entry: CommittedEntry): string {
    return hasCaller(entry) ? printBriefly(this.#commandOf(entry)) : 'a timer';
  }

  #commandOf({ bytes }: CommittedEntry): unknown {
    return this.#subject.isDefined ? this.#sent(operationOf(bytes)) : this.#subject.decode(userBytes(bytes));
  }
}

type StateEntry = CommittedEntry | AppliedActivation | AppliedTimeRecord;

/** Returns null unless the entry holds a command or its writes. */
async function applyEntry(instance: Instance, entry: StateEntry): Promise<Outcome | null> {
  const position = { index: entry.index, term: entry.term };
  if ('bytes' in entry) return instance.apply(userBytes(entry.bytes), position);
  if ('record' in entry) await instance.applyTimeRecord(position, entry.record);
  else await instance.activate(entry.activation, position);
  return null;
}

/** The first change of a timer's entry cancels that timer, or sets it again. */
function timerOf([, handler, , , , changes]: WritesEntry): string {
  return changes[0]?.[0] ?? handler;
}

function hasCaller({ bytes }: CommittedEntry): boolean {
  return operationOf(bytes) !== TIMER_OPERATION;
}

/**
 * Returns the command that an entry has passed to the state machine, directly or in a session, and its
 * answer.
 */
function executedBy(entry: Entry, result: unknown): { bytes: Uint8Array; text: string } | null {
  if (entry.kind === 'command') return { bytes: entry.payload, text: textOf(result) };
  const outcome = result as SessionOutcome | null;
  if (entry.kind !== 'session' || outcome?.kind !== 'executed') return null;
  const { answer } = outcome;
  const bytes = commandIn(entry.payload);
  return bytes && { bytes, text: textOf(answer.kind === 'result' ? answer.value : answer.error) };
}

function commandOf(entry: Entry): Uint8Array | null {
  if (entry.kind === 'session') return commandIn(entry.payload);
  return entry.kind === 'command' ? entry.payload : null;
}

/** The result of a command on one replica. */
interface Reported {
  readonly text: string;
  readonly by: NodeId;
  readonly code: Code;
}

interface CommittedEntry {
  readonly index: Index;
  readonly term: Term;
  /**
   * The log entry's payload: the number that identifies the client call, followed by the user's encoded
   * command.
   */
  readonly bytes: Uint8Array;
  /** The first result that a replica reported, or null if none has. */
  readonly first: Reported | null;
  /** The time at which the first replica applied the entry. */
  readonly atMs: number;
}

interface AppliedActivation extends Pick<CommittedEntry, 'index' | 'term' | 'atMs'> {
  readonly activation: Activation;
}

interface AppliedStamp extends Pick<CommittedEntry, 'index'> {
  readonly stamp: Stamp;
}

interface AppliedPart extends Pick<CommittedEntry, 'index'> {
  readonly part: ContentPart;
}

/** A replica ignores an activation that raises nothing. */
function isAdvance(wanted: Activation, active: Activation): boolean {
  return (
    wanted.format > active.format ||
    wanted.stateMachine > active.stateMachine ||
    (wanted.stamped === true && active.stamped !== true)
  );
}

interface AppliedTimeRecord extends Pick<CommittedEntry, 'index' | 'term' | 'atMs'> {
  readonly record: TimeRecord;
}

interface QueryCheck {
  readonly call: Call;
  /**
   * The highest log position (counting commands only) of any command that was acknowledged before the query
   * was called. The query must see at least that many commands.
   */
  readonly from: number;
  /**
   * The number of log commands after which the replayed state machine gives the same result that the client
   * received for this query. Null if no match has been found yet.
   */
  position: number | null;
}

/** Returns the highest log position of any command that was acknowledged before this call started. */
function positionKnownBefore(
  call: Call,
  positions: ReadonlyMap<number, number>,
  calls: readonly Call[],
): number {
  let known = 0;
  for (const { operation, response } of calls) {
    if (response?.kind !== 'answer' || response.atMs >= call.calledAtMs) continue;
    known = Math.max(known, positions.get(operation) ?? 0);
  }
  return known;
}

/**
 * Returns the earliest log position that a query may observe. It must not see an older state than any call
 * that returned before it started.
 */
function earliestPosition({ call, from }: QueryCheck, queries: readonly QueryCheck[]): number {
  let position = from;
  for (const { call: other, position: answeredAt } of queries) {
    if ((other.response?.atMs ?? 0) >= call.calledAtMs) continue;
    // This query must see a state at least as new as the one seen by any query that returned before it
    // started. While the log position that the earlier query saw is unknown, use infinity, so that this query
    // is not matched to a position yet.
    position = Math.max(position, answeredAt ?? Number.POSITIVE_INFINITY);
  }
  return position;
}
