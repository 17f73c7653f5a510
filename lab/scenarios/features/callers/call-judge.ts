import { describeUnexcused, isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { CallerModel } from './caller-model.ts';

export interface JudgedCall {
  readonly caller: CallerModel;
  readonly text: string;
  /** The verdict of the model. */
  readonly isAllowed: boolean;
  /** Names what the call adds to the state, such as rows or keys. */
  readonly adds?: readonly string[];
  readonly removes?: readonly string[];
}

/** The checkers of named callers. They compare the outcome of each call, and the final state, with the model's verdicts. */
export class CallJudge {
  readonly enforced = {
    name: 'grants-enforced',
    property:
      'A call is refused just if its caller lacks a grant for it, and a refused call changes nothing (docs/reference/credentials.md).',
    hasExamined: false,
  };
  readonly separate = {
    name: 'callers-separate',
    property:
      "No caller or user receives another's answer, the content of another's lease, or a key that it may not read (docs/reference/credentials.md).",
    hasExamined: false,
  };
  readonly #run: SimulatedRun;
  /** The items that allowed calls have tried to add, that answered ones have added, and that allowed ones have tried to remove. */
  readonly #permitted = new Set<string>();
  readonly #added = new Set<string>();
  readonly #removable = new Set<string>();

  constructor(run: SimulatedRun) {
    this.#run = run;
  }

  /** Makes a call. Resolves with its answer, or with null if it has none, or should have none. */
  async make<Answer>(
    call: JudgedCall,
    send: () => Promise<Answer>,
  ): Promise<{ readonly answer: Answer } | null> {
    const { caller, text, isAllowed, adds = [], removes = [] } = call;
    if (isAllowed) {
      for (const item of adds) this.#permitted.add(item);
      for (const item of removes) this.#removable.add(item);
    }
    try {
      const answer = await send();
      if (isAllowed) {
        for (const item of adds) this.#added.add(item);
        return { answer };
      }
      this.#fail(`${text} was answered, although ${caller} may not make that call`);
    } catch (error) {
      this.#onError(call, error);
    }
    return null;
  }

  /** Judges the values of a watch or a subscription, until it ends. */
  async follow<Value>(
    call: JudgedCall,
    values: AsyncIterable<Value>,
    check: (value: Value) => void,
  ): Promise<void> {
    try {
      for await (const value of values) {
        if (call.isAllowed) check(value);
        else this.#fail(`${call.text} got a value, although ${call.caller} may not make that call`);
      }
    } catch (error) {
      this.#onError(call, error);
    }
  }

  /** @param isOwn - Whether the answer has only what its caller may see, and all that it must see. */
  checkAnswer({ caller, text }: JudgedCall, answer: unknown, isOwn: boolean): void {
    this.separate.hasExamined = true;
    if (!isOwn)
      this.#run.report(this.separate.name, `${caller} received ${JSON.stringify(answer)} for ${text}`);
  }

  /** Notes an item whose name only an answer has revealed. */
  onAdded(item: string): void {
    this.#permitted.add(item);
    this.#added.add(item);
  }

  /** Whether an answered call has added the item. */
  hasAdded(item: string): boolean {
    return this.#added.has(item);
  }

  /** @param items - All of the final state, in the terms of `adds`. */
  checkState(items: readonly string[]): void {
    const present = new Set<string>();
    for (const item of items) {
      if (!this.#permitted.has(item)) this.#fail(`the state has ${item}, which no allowed call has added`);
      if (present.has(item)) this.#fail(`the state has ${item} twice`);
      present.add(item);
    }
    for (const item of this.#added.difference(present).difference(this.#removable))
      this.#fail(`the state lacks ${item}, which no allowed call has removed`);
  }

  #onError({ caller, text, isAllowed }: JudgedCall, error: unknown): void {
    // If a connection broke during an earlier attempt, the refusal is the cause of an `OutcomeUnknown`.
    const { reason, details } = Object(Object(error).reason === 'retry-failed' ? Object(error).cause : error);
    // Only the state machine knows the owner of a lease, so that refusal has another form than the gate's.
    if ((details?.coordination ?? reason) === 'not-allowed') {
      this.enforced.hasExamined = true;
      if (isAllowed) this.#fail(`${text} was refused, although ${caller} may make that call: ${error}`);
    } else if (!isExcused(this.#run.scenario, error))
      this.#fail(`${text} of ${caller} threw ${describeUnexcused(error)}`);
  }

  #fail(message: string): void {
    this.#run.report(this.enforced.name, message);
  }
}
