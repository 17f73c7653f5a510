import { resultOf } from '../../../src/client/admin/admin-servers.ts';
import type { CallPlan, GroupCaller } from '../../../src/client/admin/group-caller.ts';
import { AdminRefused } from '../../../src/client/index.ts';
import type { MemberMetrics } from '../../../src/common/admin/member-metrics.ts';
import { CommandRefused } from '../../../src/common/errors.ts';
import { ItemReader } from '../../../src/common/items/item-reader.ts';
import type {
  DeadTasks,
  EndedLeases,
  KeyParts,
  LeaseBatch,
  Stop,
  StoppedTask,
  TaskSurvey,
} from '../../../src/definition/protocol/admin.ts';
import type {
  Descriptions,
  Pages,
  RowPage,
  TaskPage,
  TaskSummary,
} from '../../../src/definition/protocol/inspection.ts';
import { SurveyTotals } from '../../../src/definition/protocol/survey-totals.ts';
import type { Metrics } from '../../../src/metrics/catalogue.ts';
import { bufferOf } from '../../../src/platform/bytes/buffer-of.ts';
import { groupCallerFor } from '../cluster/admin-command.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { CommandFailed } from '../cluster/failures.ts';
import { ClusterRows } from '../rows/cluster-rows.ts';
import { isUpgradeNeeded, needsUpgrade } from './needs-upgrade.ts';

export type Rows = Omit<RowPage, 'rows'> & {
  readonly rows: readonly { readonly key: KeyParts; readonly row: unknown }[];
};
export type Task = Omit<TaskSummary, 'payload'> & { readonly payload: unknown };
export type Tasks = Omit<TaskPage, 'tasks'> & { readonly tasks: readonly Task[] };

type Fields<Actions, Action extends keyof Actions> = Actions[Action] extends (request: infer Given) => unknown
  ? Given
  : never;

/** Makes the admin calls that show the tables, queues and metrics of one group, and that stop its work. */
export class Inspector implements Disposable {
  /** Makes the calls that a member of 0.13.0 knows too. It connects when it is first used. */
  readonly cluster: ClusterRows;
  readonly #caller: GroupCaller;
  readonly #signal: AbortSignal;

  constructor(context: Pick<ClusterContext, 'connection' | 'signal'>) {
    this.cluster = new ClusterRows(context);
    this.#caller = groupCallerFor(context.connection);
    this.#signal = context.signal;
  }

  metrics(member: string): Promise<MemberMetrics<Metrics>> {
    return this.#call({ operation: 'metrics', changes: false, on: member });
  }

  /** @param member - Answers from its own state, and so without a quorum. Default: the leader. */
  describe<Action extends keyof Descriptions>(
    action: Action,
    fields: Fields<Descriptions, Action>,
    member?: string,
  ): Promise<ReturnType<Descriptions[Action]>> {
    return this.#call(
      { operation: 'describeState', changes: false, on: member },
      { ...Object(fields), action },
    );
  }

  async rows(request: Fields<Pages, 'rows'>): Promise<Rows> {
    const page = await this.#browse('rows', request);
    return { ...page, rows: page.rows.map(([key, item]) => ({ key, row: decoded(item) })) };
  }

  /** Reads steps until it has `limit` tasks or no more follow, so a filter that few tasks pass can take many. */
  async tasks(
    request: Fields<Pages, 'tasks'>,
    onStep?: (progress: Pick<Tasks, 'examined' | 'total'>) => void,
  ): Promise<Tasks> {
    const { limit = 50 } = request;
    const tasks: Task[] = [];
    for (let { after } = request; ;) {
      const page = await this.#browse('tasks', { ...request, after, limit: limit - tasks.length });
      for (const task of page.tasks) tasks.push({ ...task, payload: decoded(task.payload) });
      if (page.next === null || tasks.length >= limit) return { ...page, tasks };
      after = page.next;
      onStep?.(page);
    }
  }

  /** Counts the matching dead tasks and their errors. */
  async survey(selection: DeadTasks, onStep: (survey: TaskSurvey) => void = () => {}): Promise<TaskSurvey> {
    const totals = new SurveyTotals();
    try {
      for (let after: KeyParts | undefined; ;) {
        const step = await this.#browse('survey', { ...selection, after });
        totals.add(step);
        if (step.next === null) return totals.result(true);
        after = step.next;
        onStep(totals.result(false));
      }
    } catch (error) {
      if (!isUpgradeNeeded(error)) throw error;
      // A leader of 0.13.0 makes the whole survey in one call.
      return this.cluster.surveyTasks(selection, onStep);
    }
  }

  stop(request: Stop): Promise<StoppedTask> {
    return this.#call({ operation: 'correctState', changes: true }, request);
  }

  endLeases(batch: LeaseBatch): Promise<EndedLeases> {
    return this.#call({ operation: 'correctState', changes: true }, batch);
  }

  [Symbol.dispose](): void {
    this.cluster.close();
    this.#caller.close();
  }

  #browse<Action extends keyof Pages>(
    action: Action,
    fields: Fields<Pages, Action>,
  ): Promise<ReturnType<Pages[Action]>> {
    return this.#call({ operation: 'browseState', changes: false }, { ...Object(fields), action });
  }

  async #call<Answer>(plan: CallPlan, request?: object): Promise<Answer> {
    let asked: string | undefined;
    const argumentsFor: CallPlan['arguments'] = (_, member) => {
      asked = member;
      return request === undefined ? {} : { request };
    };
    try {
      return await resultOf(
        this.#caller.call({ ...plan, arguments: argumentsFor }, { signal: this.#signal }),
      );
    } catch (error) {
      if (error instanceof AdminRefused && error.reason === 'unknown-operation')
        throw needsUpgrade(error, asked);
      if (!(error instanceof CommandRefused)) throw error;
      // A leader of 0.13.0 takes a change that it does not know for the correction of a row.
      if (/does not know the request|has no table undefined/.test(error.message))
        throw needsUpgrade(error, asked);
      throw new CommandFailed(error.code, error.message, { reason: Object(error.details).reason });
    }
  }
}

const decoded = (item: Uint8Array): unknown => new ItemReader(bufferOf(item)).read();
