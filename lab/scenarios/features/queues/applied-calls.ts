import { msgpackCodec } from '../../../../src/common/codec/command-codec.ts';
import type { Envelope, Outcome } from '../../../../src/definition/base/envelope.ts';
import type { AddOptions } from '../../../../src/definition/declaration/queue.ts';
import type { TaskRow } from '../../../../src/definition/declaration/task-row.ts';
import type {
  Import,
  LeaseBatch,
  Pause,
  Stop,
  TaskBatch,
} from '../../../../src/definition/protocol/admin.ts';
import { outcomeOf, type WritesEntry } from '../../../../src/definition/protocol/writes-entry.ts';
import type {
  Draft,
  Evaluated,
  EvaluationHooks,
} from '../../../../src/definition/replica/writes/evaluation.ts';
import type { Entry, Index } from '../../../../src/raft/log/entry.ts';
import type { Job } from './depot.ts';

export type ImportedTask = TaskRow<Job> | (AddOptions & { readonly id: string; readonly payload: Job });
/** Kontiki ignores the field `rows`, from which the model repeats an import. */
export type OperatorRequest =
  TaskBatch | Pause | Stop | LeaseBatch | (Import & { readonly rows: readonly ImportedTask[] });

export type Cause =
  | { readonly kind: 'command'; readonly call: Envelope }
  | { readonly kind: 'timer'; readonly name: string }
  | { readonly kind: 'operator'; readonly request: OperatorRequest };

/** The call that a leader has made an entry of, with its answer. */
export interface AppliedCall {
  readonly cause: Cause;
  readonly outcome: Outcome;
  /** The leader's date. It is not a number unless the call has read it. */
  readonly dateMs: number;
}

interface Recorded extends Omit<AppliedCall, 'outcome'> {
  readonly entry: Buffer;
}

const codec = msgpackCodec<unknown>();

/** An entry holds only the last write of each row. So the lab records the calls of all leaders, and looks up those that are committed. */
export class AppliedCalls {
  readonly #recorded = new Map<Index, Recorded[]>();

  /** Makes the drafts of one state machine record their calls. */
  attach(hooks: EvaluationHooks): void {
    const newDraft = hooks.draft;
    hooks.draft = (context) => {
      let dateMs = Number.NaN;
      const newStamp: typeof context.newStamp = () => {
        const stamp = context.newStamp();
        dateMs = stamp.time;
        return stamp;
      };
      const draft = newDraft(Object.create(context, { newStamp: { value: newStamp } }));
      return recording(draft, (cause, index, evaluate) => {
        dateMs = Number.NaN;
        const evaluated = evaluate();
        // A timer whose handler has failed is only set again.
        if (cause.kind !== 'timer' || evaluated.failure === undefined)
          this.#recorded.getOrInsert(index, []).push({ cause, dateMs, entry: Buffer.from(evaluated.entry) });
        return evaluated;
      });
    };
  }

  /** Returns undefined for an entry that no handler has made. */
  take(entry: Entry): AppliedCall | undefined {
    const candidates = this.#recorded.get(entry.index);
    this.#recorded.delete(entry.index);
    const payload = Buffer.from('payload' in entry ? entry.payload : []);
    const found = candidates?.findLast((one) => payload.includes(one.entry));
    return found && { ...found, outcome: outcomeOf(codec.decode(found.entry) as WritesEntry) };
  }
}

function recording(
  draft: Draft,
  record: (cause: Cause, index: Index, evaluate: () => Evaluated) => Evaluated,
): Draft {
  const [open, fire, correct] = [draft.open.bind(draft), draft.fire.bind(draft), draft.correct.bind(draft)];
  draft.fire = (name, index) => record({ kind: 'timer', name }, index, () => fire(name, index));
  draft.correct = (call, index) =>
    record({ kind: 'operator', request: call.request as OperatorRequest }, index, () => correct(call, index));
  draft.open = (member, bytes, isInSession) => {
    const run = open(member, bytes, isInSession);
    const call = codec.decode(bytes) as Envelope;
    return run && ((index) => record({ kind: 'command', call }, index, () => run(index)));
  };
  return draft;
}
