import { types } from 'node:util';
import { resultOf } from '../../../src/client/admin/admin-servers.ts';
import type { CallPlan, GroupCaller } from '../../../src/client/admin/group-caller.ts';
import { CommandRefused } from '../../../src/common/errors.ts';
import { ItemReader } from '../../../src/common/items/item-reader.ts';
import type {
  ChangedPause,
  ChangedTasks,
  CheckedBatch,
  Correction,
  DeadTasks,
  Import,
  ImportedBatch,
  IndexSelection,
  Pause,
  Preview,
  ReadRequest,
  Selection,
  TableSummary,
  TaskBatch,
  TaskSurvey,
} from '../../../src/definition/protocol/admin.ts';
import type { Undo, UndoneRow } from '../../../src/definition/protocol/undo.ts';
import { bufferOf } from '../../../src/platform/bytes/buffer-of.ts';
import { groupCallerFor } from '../cluster/admin-command.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { CommandFailed } from '../cluster/failures.ts';
import type { RowSink, RowSource } from './row-source.ts';

interface Repeated {
  readonly isRepeated: boolean;
}

const READ: CallPlan = { operation: 'readState', changes: false, acceptsFollower: true };
/** The key of a new row depends on the leader's code. */
const PREVIEW: CallPlan = { operation: 'readState', changes: false };
const CORRECT: CallPlan = { operation: 'correctState', changes: true };

/** Makes the admin calls for the rows of a running cluster. They are not part of the public admin client. */
export class ClusterRows implements RowSource {
  readonly #caller: GroupCaller;
  readonly #signal: AbortSignal;

  constructor({ connection, signal }: Pick<ClusterContext, 'connection' | 'signal'>) {
    this.#caller = groupCallerFor(connection);
    this.#signal = signal;
  }

  list(): Promise<readonly TableSummary[]> {
    return lastOf(this.#call(READ, { action: 'list' }));
  }

  read(selection: Selection | IndexSelection, sink: RowSink): Promise<void> {
    const request: ReadRequest =
      'index' in selection ? { action: 'get-by-index', ...selection } : { action: 'get', ...selection };
    return addAll(this.#call(READ, request), sink);
  }

  sample(table: string, sink: RowSink): Promise<void> {
    return addAll(this.#call(PREVIEW, { action: 'sample', table }), sink);
  }

  check(table: string, rows: Uint8Array): Promise<CheckedBatch> {
    return lastOf(this.#call(PREVIEW, { action: 'check-import', table }, rows));
  }

  preview(correction: Correction, row: Uint8Array | undefined): Promise<Preview> {
    return lastOf(this.#call(PREVIEW, correction, row));
  }

  correct(correction: Correction, row: Uint8Array | undefined): Promise<void> {
    return resultOf(this.#call(CORRECT, correction, row));
  }

  /** `isRepeated` is true if an earlier attempt may have added rows, which then count as equal. */
  import(request: Import, rows: Uint8Array): Promise<ImportedBatch & Repeated> {
    return this.#batch(request, rows);
  }

  async surveyTasks(selection: DeadTasks, onStep: (survey: TaskSurvey) => void): Promise<TaskSurvey> {
    let last: unknown;
    for await (last of this.#call(PREVIEW, { action: 'survey-tasks', ...selection }))
      onStep(last as TaskSurvey);
    return last as TaskSurvey;
  }

  /** `isRepeated` is true if an earlier attempt may have changed tasks, which are then not counted. */
  changeTasks(batch: TaskBatch): Promise<ChangedTasks & Repeated> {
    return this.#batch(batch);
  }

  changePause(request: Pause): Promise<ChangedPause & Repeated> {
    return this.#batch(request);
  }

  undo(request: Undo, rows: Uint8Array): Promise<readonly UndoneRow[]> {
    return request.action === 'undo'
      ? resultOf(this.#call(CORRECT, request, rows))
      : lastOf(this.#call(PREVIEW, request, rows));
  }

  close(): void {
    this.#caller.close();
  }

  async #batch<Answer>(request: Import | TaskBatch | Pause, rows?: Uint8Array): Promise<Answer & Repeated> {
    let isRepeated = false;
    const onRepeated = (): void => {
      isRepeated = true;
    };
    const answer = await resultOf<Answer>(this.#call(CORRECT, request, rows, onRepeated));
    return { ...answer, isRepeated };
  }

  async *#call(
    plan: CallPlan,
    request: ReadRequest | Undo | Import | TaskBatch | Pause,
    data?: Uint8Array,
    onRepeated?: () => void,
  ): AsyncGenerator<unknown> {
    const argumentsFor: CallPlan['arguments'] = (before) => {
      if (before !== null) onRepeated?.();
      return { request, data };
    };
    try {
      return yield* this.#caller.call({ ...plan, arguments: argumentsFor }, { signal: this.#signal });
    } catch (error) {
      throw explained(error);
    }
  }
}

function explained(error: unknown): unknown {
  return error instanceof CommandRefused
    ? new CommandFailed(error.code, error.message, { reason: Object(error.details).reason })
    : error;
}

async function addAll(answer: AsyncIterable<unknown>, sink: RowSink): Promise<void> {
  for await (const value of answer) {
    if (types.isUint8Array(value)) await addChunk(value, sink);
    else sink.begin(value as TableSummary);
  }
}

async function addChunk(chunk: Uint8Array, sink: RowSink): Promise<void> {
  for (const items = new ItemReader(bufferOf(chunk)); !items.isAtEnd;) {
    const pause = sink.add(items.read() as string, items.read());
    if (pause !== undefined) await pause;
  }
}

/** A call that is repeated can yield its answer again. */
async function lastOf<Value>(values: AsyncIterable<unknown>): Promise<Value> {
  let last: unknown;
  for await (const value of values) last = value;
  return last as Value;
}
