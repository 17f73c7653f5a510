import { resultOf } from '../../../src/client/admin/admin-servers.ts';
import type { CallPlan, GroupCaller } from '../../../src/client/admin/group-caller.ts';
import { AdminRefused } from '../../../src/common/admin/errors.ts';
import { CommandRefused } from '../../../src/common/errors.ts';
import { ItemReader } from '../../../src/common/items/item-reader.ts';
import type {
  Correction,
  Preview,
  ReadRequest,
  Selection,
  TableSummary,
} from '../../../src/definition/admin/protocol.ts';
import { bufferOf } from '../../../src/platform/bytes/buffer-of.ts';
import { groupCallerFor } from '../cluster/admin-command.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { CommandFailed } from '../cluster/failures.ts';
import type { RowSink, RowSource } from './row-source.ts';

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

  async read(selection: Selection, sink: RowSink): Promise<void> {
    for await (const value of this.#call(READ, { action: 'get', ...selection })) {
      if (value instanceof Uint8Array) await addChunk(value, sink);
      else sink.begin(value as TableSummary);
    }
  }

  preview(correction: Correction, row: Uint8Array | undefined): Promise<Preview> {
    return lastOf(this.#call(PREVIEW, correction, row));
  }

  correct(correction: Correction, row: Uint8Array | undefined): Promise<void> {
    return resultOf(this.#call(CORRECT, correction, row));
  }

  close(): void {
    this.#caller.close();
  }

  async *#call(plan: CallPlan, request: ReadRequest, data?: Uint8Array): AsyncGenerator<unknown> {
    let member = '';
    const argumentsFor: CallPlan['arguments'] = (_before, on) => {
      member = on;
      return { request, data };
    };
    try {
      yield* this.#caller.call({ ...plan, arguments: argumentsFor }, { signal: this.#signal });
    } catch (error) {
      throw explained(error, member);
    }
  }
}

function explained(error: unknown, member: string): unknown {
  if (error instanceof CommandRefused)
    return new CommandFailed(error.code, error.message, { reason: Object(error.details).reason });
  if (!(error instanceof AdminRefused && error.reason === 'unknown-operation')) return error;
  return new AdminRefused(
    `${member} runs a release of Kontiki that has no \`kontiki rows\`. Upgrade every member, and activate \`replicate: 'writes'\``,
    { reason: error.reason },
  );
}

async function addChunk(chunk: Uint8Array, sink: RowSink): Promise<void> {
  for (const items = new ItemReader(bufferOf(chunk)); !items.isAtEnd; ) {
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
