import { isDeepStrictEqual } from 'node:util';
import { type Envelope, originOf } from '../../../../src/definition/base/envelope.ts';
import type { TaskRow } from '../../../../src/definition/declaration/task-row.ts';
import type { EndedLeases, LeaseBatch } from '../../../../src/definition/protocol/admin.ts';
import { LEASE_CALL, type LeaseCall } from '../../../../src/definition/protocol/leases.ts';
import type { Report, Round, RoundAnswer } from '../../../../src/definition/protocol/queues.ts';
import { LEASES_TABLE, type LeaseRow } from '../../../../src/definition/replica/leases/lease-table.ts';
import type { Database } from '../../../../src/definition/tables/database.ts';
import { decodeRow } from '../../../../src/definition/tables/row-reader.ts';
import type { Encoded } from '../../../../src/definition/tables/row-writer.ts';
import { PREFIX_END } from '../../../../src/definition/tables/sort-key.ts';
import type { Entry, Index } from '../../../../src/raft/log/entry.ts';
import { hasFault } from '../../../model/scenario/fault-traits.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { type AppliedCall, AppliedCalls } from './applied-calls.ts';
import { applyOperator, applyStep, type CallSetting } from './call-effects.ts';
import { checkClaim } from './claim-checks.ts';
import { type Act, type Changed, isFlaky, type Job, QUEUE, type Step, timedId } from './depot.ts';
import { claimName, type Holdings, leaseName } from './holdings.ts';
import { describe, type ModelSettings, type ModelTask, type QueueState, TaskModel } from './task-model.ts';
import type { CheckerName, Verdicts } from './verdicts.ts';

type Task = TaskRow<Job>;
type Leases = ReadonlyMap<number, LeaseRow>;

/** All that a restore sets back. */
interface Moment {
  readonly queue: QueueState;
  readonly leases: Leases;
  readonly acts: number;
}

const describeRow = (row: Task | undefined): string =>
  describe(row && { ...row, group: row.group, serial: row.payload.serial });

/** Repeats each committed call on a model when the first replica applies it, and compares the rows with the model's tasks. */
export class QueueHistory {
  readonly calls = new AppliedCalls();
  readonly model: TaskModel;
  rows: ReadonlyMap<string, Task> = new Map();
  leases: Leases = new Map();
  readonly #run: SimulatedRun;
  readonly #verdicts: Verdicts;
  readonly #holdings: Holdings;
  readonly #decoded = new Map<Encoded, unknown>();
  /** The state after each entry, while a restore is still to come. */
  #moments: Map<Index, Moment> | null;
  #index: Index = 0;
  #acts = 0;
  #highestToken = 0;
  /** The tokens up to this one are those of a former cluster. */
  #formerToken = 0;
  /** The tokens of the current entry, and the tasks for which it has a report with a former token. */
  #tokens: number[] = [];
  readonly #lateReports = new Set<string>();
  /** The key is a lease and the number of its round. */
  readonly #roundTokens = new Map<string, number>();

  constructor(run: SimulatedRun, verdicts: Verdicts, holdings: Holdings, settings: ModelSettings) {
    this.#run = run;
    this.#verdicts = verdicts;
    this.#holdings = holdings;
    this.#moments = run.scenario.workload.queues?.restore ? new Map() : null;
    this.model = new TaskModel(settings, {
      onReleased: ({ id, token }) => holdings.onReleased(claimName(id, token)),
      onStopped: ({ id, token }) => holdings.onStopped(claimName(id, token), run.cluster.nowMs),
    });
  }

  leaseLasts(id: number | null | undefined): boolean {
    return typeof id === 'number' && id > this.#formerToken && (this.leases.get(id)?.ttlMs ?? 0) > 0;
  }

  claimLasts(id: string, token: number): boolean {
    return this.model.isRunning(id, token) && this.leaseLasts(this.model.state.tasks.get(id)?.claim?.lease);
  }

  onRestored(index: Index): void {
    const moment = this.#moments?.get(index);
    if (moment === undefined)
      throw new Error(`the backup has the state at entry ${index}, which no replica has applied`);
    ({ queue: this.model.state, leases: this.leases, acts: this.#acts } = moment);
    this.#moments = null;
    this.#index = index;
    this.#formerToken = this.#highestToken;
  }

  onApplied(entry: Entry, database: Database): void {
    if (entry.index <= this.#index) return;
    this.#index = entry.index;
    this.#tokens = [];
    this.#lateReports.clear();
    this.rows = this.#rowsIn<Task>(database, QUEUE);
    const earlierEnds = new Set(this.model.state.ends);
    const call = this.calls.take(entry);
    const leases = this.#rowsIn<LeaseRow>(database, LEASES_TABLE);
    if (call !== undefined) this.#apply(call, leases);
    const acts: Act[] = [];
    for (const store = database.store('acts'); this.#acts < (store?.size ?? 0); this.#acts += 1)
      acts.push(store?.get(this.#acts) as Act);
    this.#onLeases(leases, acts);
    this.model.settle();
    for (const id of new Set([...this.rows.keys(), ...this.model.state.tasks.keys()])) this.#compare(id);
    this.#checkEnds(acts, earlierEnds);
    this.#checkTokens([...this.#tokens, ...acts.map(({ token }) => token)]);
    this.#moments?.set(entry.index, { queue: this.model.copyState(), leases: this.leases, acts: this.#acts });
  }

  /** Reads the stored rows, because the replica's code may lack the queue. */
  #rowsIn<Row extends { readonly id: unknown }>(database: Database, table: string): Map<Row['id'], Row> {
    const stored = database.store(table)?.treeOf(undefined).values('', PREFIX_END) ?? [];
    const rows = Array.from(
      stored as Iterable<Encoded>,
      (encoded) => this.#decoded.getOrInsertComputed(encoded, () => decodeRow(encoded)) as Row,
    );
    return new Map(rows.map((row) => [row.id, row]));
  }

  #apply({ cause, outcome, dateMs }: AppliedCall, leases: Leases): void {
    const { model, rows } = this;
    const setting: CallSetting = { model, rows, dateMs, verdicts: this.#verdicts };
    if (cause.kind === 'command') this.#checkFence(cause.call, outcome);
    if (outcome[0] === 0) return;
    if (cause.kind === 'operator') {
      if (cause.request.action === 'end-leases')
        this.#applyLeaseBatch(cause.request, outcome[1] as EndedLeases, leases);
      else applyOperator(setting, cause.request, outcome[1]);
    } else if (cause.kind === 'command' && cause.call[1] === LEASE_CALL)
      this.#checkRevocation(cause.call[2] as LeaseCall, leases);
    else if (cause.kind === 'command') this.#applyCommand(setting, cause.call, outcome[1]);
    else if (cause.name.startsWith('add:')) {
      const serial = Number(cause.name.slice('add:'.length));
      model.add(timedId(serial), model.newAddition(serial, undefined, 0, dateMs));
    }
  }

  /** @param leases - The leases after the entry. */
  #applyLeaseBatch({ caller, idMax }: LeaseBatch, answer: EndedLeases, leases: Leases): void {
    const lasting = [...this.leases.values()].filter(({ ttlMs }) => ttlMs > 0);
    const meant = lasting
      .filter((one) => one.caller === caller && one.id <= (answer.next ?? idMax))
      .map(({ id }) => id);
    const ended = lasting.map(({ id }) => id).filter((id) => !leases.get(id)?.ttlMs);
    this.#verdicts.require(
      'stops-obeyed',
      isDeepStrictEqual(ended, meant) && answer.ended === meant.length,
      () => `an operator has ended the leases [${ended}] in place of [${meant}], and counted ${answer.ended}`,
    );
    const { tasks, stopped } = this.model.state;
    for (const id of ended) this.#holdings.onTakenAway(leaseName(id));
    for (const claim of [...tasks.values().map((task) => task.claim), ...stopped.values()])
      if (claim !== undefined && ended.includes(claim.lease))
        this.#holdings.onTakenAway(claimName(claim.id, claim.token));
  }

  /** @param leases - The leases after the entry. */
  #checkRevocation([action, ids]: LeaseCall, leases: Leases): void {
    if (action !== 'revoke') return;
    for (const id of ids)
      this.#verdicts.require(
        'fence-holds',
        !this.leaseLasts(id) || !leases.get(id)?.ttlMs,
        () => `${leaseName(id)} has outlasted its revocation`,
      );
  }

  #applyCommand(setting: CallSetting, call: Envelope, result: unknown): void {
    const [, name, input] = call;
    if (name.startsWith(`${QUEUE}/`))
      this.#applyRound(input as Round, result as RoundAnswer, name.slice(QUEUE.length + 1) || undefined);
    if (name !== 'change') return;
    const { token, current, ids } = result as Changed;
    const ownId = originOf(call).task?.[1];
    this.#tokens.push(token);
    this.#verdicts.require(
      'fence-holds',
      current === (ownId ?? null),
      () => `\`current\` has returned the task ${current} in a call through ${ownId ?? 'no task'}`,
    );
    for (const [at, step] of (input as Step[]).entries()) applyStep(setting, step, ids[at] as string, ownId);
  }

  #checkFence(call: Envelope, outcome: AppliedCall['outcome']): void {
    const { lease, task } = originOf(call);
    if (lease === undefined && task === undefined) return;
    const [, id = '', token = 0] = task ?? [];
    const hasLease = lease === undefined || this.leaseLasts(lease);
    const lasts = hasLease && (task === undefined || this.claimLasts(id, token));
    const name = hasLease && task !== undefined ? claimName(id, token) : leaseName(lease ?? null);
    const isFenced = outcome[0] === 0 && /^(task|lease)-lost$/.test(Object(outcome[2]).reason);
    const met = hasLease
      ? `but met ${describe(this.model.state.tasks.get(id))}`
      : 'although it does not last';
    this.#verdicts.require(
      'fence-holds',
      lasts || outcome[0] === 0,
      () => `${name} passed the fence, ${met}`,
    );
    this.#verdicts.require(
      'fence-holds',
      !lasts || !isFenced,
      () => `a call was refused, although ${name} lasts`,
    );
  }

  #applyRound(
    [lease, round, free, reports]: Round,
    [dateMs, taken, rows]: RoundAnswer,
    group: string | undefined,
  ): void {
    const { model } = this;
    const verdicts = this.#verdicts;
    this.#applyReports(reports, taken);
    const setting = { dateMs, group, areDatesSteady: !hasFault(this.#run.scenario, 'clock') };
    const earlierTokens = this.#tokens.length;
    for (const bytes of rows) {
      const row = decodeRow(Buffer.from(bytes).toString('latin1') as Encoded) as Task;
      const [id, token] = [row.id, row.claim?.[0] as number];
      const task = model.state.tasks.get(id);
      const describeClaim = (): string => `a worker got ${describeRow(row)} in place of ${describe(task)}`;
      verdicts.require('adds-run', row.payload.serial === task?.serial, describeClaim);
      // A repeated round returns its tasks again.
      if (task === undefined || model.isRunning(id, token)) continue;
      verdicts.require('attempts-counted', task.state === 'waiting', describeClaim);
      checkClaim(verdicts, model, task, setting);
      model.claim(task, { id, group: task.group, token, lease });
      this.#tokens.push(token);
      this.#roundTokens.set(`${lease} ${round}`, token);
    }
    const count = this.#tokens.length - earlierTokens;
    verdicts.require(
      'limits-hold',
      count <= free,
      () => `a worker with ${free} free places got ${count} tasks`,
    );
  }

  #applyReports(reports: readonly Report[], taken: number): void {
    const { model } = this;
    for (const report of reports.slice(0, taken))
      if (report[1] <= this.#formerToken) this.#lateReports.add(report[0]);
      else for (const one of this.#claimsIn(report)) model.report(one);
    // An entry can fill up in the middle of a report on a whole round, so the rows show which tasks it has reached.
    const begun = reports[taken];
    if (begun?.[3] !== undefined)
      for (const one of this.#claimsIn(begun))
        if (this.rows.get(one[0])?.claim?.[0] !== one[1]) model.report(one);
  }

  /** The report of an unanswered round hands back each task whose latest claim is from that round. */
  #claimsIn(report: Report): Report[] {
    const [, lease, , round] = report;
    if (round === undefined) return [report];
    const token = this.#roundTokens.get(`${lease} ${round}`);
    if (token === undefined) return [];
    const claimed = this.model.state.tasks.values().filter(({ claim }) => claim?.token === token);
    return Array.from(claimed, ({ id }) => [id, token, false]);
  }

  /** A lease with many tasks releases them in several entries, so the rows show which it has reached. */
  #onLeases(leases: Leases, acts: readonly Act[]): void {
    const { model, leases: before } = this;
    this.leases = leases;
    for (const id of leases.keys()) if (!before.has(id)) this.#tokens.push(id);
    const gone = [...before.values()].filter(({ id, queue }) => queue === undefined && !leases.has(id));
    const ended = acts.flatMap((act) => (act.kind === 'end' ? act.lease : []));
    this.#verdicts.require(
      'fence-holds',
      isDeepStrictEqual(new Set(gone.map(({ id }) => id)), new Set(ended)) && gone.length === ended.length,
      () => `\`leaseEnded\` ran for [${ended}] in the entry that ended [${gone.map(({ id }) => id)}]`,
    );
    for (const id of ended) this.#holdings.onReleased(leaseName(id));
    for (const act of acts)
      if (act.kind === 'take')
        this.#verdicts.require(
          'fence-holds',
          act.lease === act.expected,
          () => `a call through ${leaseName(act.expected)} has met ${leaseName(act.lease)}`,
        );
    const hasEnded = (lease: number | undefined): boolean => !leases.get(lease as number)?.ttlMs;
    for (const { id, lease } of model.state.stopped.values()) if (hasEnded(lease)) model.endStoppedClaim(id);
    for (const task of model.state.tasks.values())
      if (
        task.state === 'running' &&
        hasEnded(task.claim?.lease) &&
        this.rows.get(task.id)?.state !== 'running'
      )
        model.lose(task);
  }

  #compare(id: string): void {
    const [row, task] = [this.rows.get(id), this.model.state.tasks.get(id)];
    const require = (checker: CheckerName, holds: boolean, detail = ''): void =>
      this.#verdicts.require(
        this.#lateReports.has(id) ? 'claims-last' : checker,
        holds,
        () =>
          `entry ${this.#index} has left ${describeRow(row)}, but the rules give ${describe(task)}${detail}`,
      );
    if (row === undefined || task === undefined) {
      require(task?.isOwed === false ? 'tasks-kept' : 'adds-run', false);
      return;
    }
    require('adds-run', row.payload.serial === task.serial && row.group === task.group);
    require('attempts-counted', row.state === task.state && row.attempts === task.attempts);
    require('tasks-shown', (row.state === 'running') ===
      (row.startedAt !== undefined), `, with the start ${row.startedAt}`);
    if (hasDate(task))
      require('dates-obeyed', row.dueAt ===
        task.notBeforeMs, ` with a date ${task.notBeforeMs - row.dueAt} ms later`);
  }

  /** A call of `taskEnded` may follow its entry only if it has failed, or might not have fitted. */
  #checkEnds(acts: readonly Act[], earlier: ReadonlySet<unknown>): void {
    const { ends } = this.model.state;
    for (const act of acts) {
      if (act.kind !== 'ended') continue;
      const { id, serial, outcome } = act;
      const at = ends.findLastIndex((end) => isDeepStrictEqual(end, { id, serial, outcome }));
      this.#verdicts.require(
        'ends-reported',
        at >= 0,
        () =>
          `\`taskEnded\` ran with '${outcome}' for the task ${id} (job ${serial}), which has no such end left`,
      );
      if (at >= 0) ends.splice(at, 1);
    }
    if (this.#run.scenario.workload.queues?.commandBytes !== undefined) return;
    for (const end of ends)
      this.#verdicts.require(
        'ends-reported',
        earlier.has(end) || isFlaky(end.serial),
        () => `\`taskEnded\` did not run with '${end.outcome}' in the entry that ended the task ${end.id}`,
      );
  }

  #checkTokens(tokens: readonly number[]): void {
    for (const token of tokens)
      this.#verdicts.require(
        'tokens-rise',
        token > this.#highestToken,
        () => `entry ${this.#index} has the token ${token}, but an earlier one had ${this.#highestToken}`,
      );
    this.#highestToken = Math.max(this.#highestToken, ...tokens);
  }
}

const hasDate = (task: ModelTask): task is ModelTask & { notBeforeMs: number } =>
  task.state === 'waiting' && task.notBeforeMs !== null;
