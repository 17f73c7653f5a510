import { CoordinationMachine } from '../../../../src/coordination/index.ts';
import { type CoordinationCommand, KEY_STREAM, type Queries } from '../../../../src/coordination/protocol.ts';
import {
  type ApplyMeta,
  hooks,
  type RestoreMeta,
  type StateMachineHooks,
  type TimedMeta,
} from '../../../../src/node/base/state-machine.ts';
import type { CoordinationSpec } from '../../../model/scenario/feature-specs.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import {
  isForeignCommand,
  type KvCommand,
  type KvQuery,
  KvStateMachine,
} from '../../../worlds/workload/kv.ts';
import { describeEntry, LOCKS, type Recorder, type Transition } from './records.ts';

/** A command of a `Coordinator`, with the true time at which it was proposed. */
export interface SentCommand {
  readonly coordination: CoordinationCommand;
  readonly sentAtMs: number;
}

function isCoordinationCommand(command: unknown): command is SentCommand {
  return isForeignCommand(command);
}

/**
 * The key-value map and a `CoordinationMachine` in one state machine, so that the checkers of Raft and of the map
 * run as in any other scenario. A snapshot holds the coordination state in its header line.
 */
export class CoordinatedKv extends KvStateMachine {
  readonly [hooks]: StateMachineHooks;
  readonly #machine: CoordinationMachine;
  readonly #record: Recorder;

  constructor({ historyRevisions }: CoordinationSpec, record: Recorder) {
    super();
    this.#machine = new CoordinationMachine({ historyRevisions });
    this.#record = record;
    const inner = this.#machine[hooks];
    this[hooks] = {
      ...inner,
      digest: () => [this.digest, this.content, inner.digest?.()].join(),
      timers: {
        fire: (timer, meta) => {
          const postponed: string[] = [];
          void inner.timers?.fire(timer, noting(postponed, meta));
          this.#recordTransition(meta, { fired: timer.name }, postponed);
        },
      },
    };
  }

  override apply(command: KvCommand | SentCommand, meta: ApplyMeta): KvResult {
    if (!isCoordinationCommand(command)) return super.apply(command, meta);
    let result: unknown = null;
    const { coordination, sentAtMs } = command;
    const postponed: string[] = [];
    const timed = noting(postponed, meta as TimedMeta);
    // A batch of puts makes several revisions, and the checkers need the contents at each.
    const emit: TimedMeta['emit'] = (stream, event, options) => {
      if (stream === KEY_STREAM && coordination[0] === 'puts')
        this.#recordTransition(meta, { command: coordination, sentAtMs, result }, []);
      return timed.emit(stream, event, options);
    };
    try {
      result = this.#machine.apply(coordination, { ...timed, emit });
      return result as KvResult;
    } finally {
      // A compare-and-set that fails changes only the chained digest, which then covers the coordination state.
      super.apply({ kind: 'cas', key: String(this.#machine[hooks].digest?.()), expected: 0, value: 0 }, meta);
      this.#recordTransition(meta, { command: coordination, sentAtMs, result }, postponed);
    }
  }

  override query(query: KvQuery): KvResult {
    return Array.isArray(query) ? (this.#machine.query(query as never) as KvResult) : super.query(query);
  }

  override snapshot(): Iterable<Uint8Array> {
    const [header = new Uint8Array(), ...rest] = super.snapshot();
    const coordination = Buffer.concat([...this.#machine.snapshot()]).toString('base64');
    return [Buffer.from(`${JSON.stringify({ ...parseHeader(header), coordination })}\n`), ...rest];
  }

  override async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    const read: Uint8Array[] = [];
    for await (const chunk of chunks) read.push(Buffer.from(chunk));
    const bytes = Buffer.concat(read);
    await super.restore(streamOf(bytes));
    await this.#machine.restore(streamOf(Buffer.from(parseHeader(bytes).coordination, 'base64')), meta);
  }

  /** Reads the state through queries, so that the record does not depend on the events that watches receive. */
  #recordTransition(
    { index, term }: ApplyMeta,
    cause: Transition['cause'],
    postponed: readonly string[],
  ): void {
    const [revision, , page] = this.#machine.query(['range', '', null, 1000, 0]) as ReturnType<
      Queries['range']
    >;
    const entries = Object.fromEntries(
      (page?.[1] ?? []).map(([key, value, , modRevision, , lease]) => [
        key,
        describeEntry(value, modRevision, lease),
      ]),
    );
    const queues = Object.fromEntries(
      LOCKS.map((name) => [name, this.#machine.query(['lock', name]) as ReturnType<Queries['lock']>]),
    );
    this.#record({ kind: 'transition', index, term, cause, postponed, revision, entries, queues });
  }
}

/** Returns a `meta` that notes the timers to which the state machine leaves work. Only those have a delay of 1 ms. */
function noting(postponed: string[], meta: TimedMeta): TimedMeta {
  const set = (name: string, delayMs: number): void => {
    if (delayMs === 1) postponed.push(name);
    meta.timers.set(name, delayMs);
  };
  return { ...meta, timers: { ...meta.timers, set } };
}

function parseHeader(bytes: Uint8Array): { readonly coordination: string } {
  return JSON.parse(Buffer.from(bytes).toString().split('\n', 1).join());
}

async function* streamOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
