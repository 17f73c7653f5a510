import { CoordinationMachine } from '../../../src/coordination/index.ts';
import type { CoordinationCommand, Queries } from '../../../src/coordination/protocol.ts';
import {
  type ApplyMeta,
  hooks,
  type StateMachineHooks,
  type TimedMeta,
} from '../../../src/node/base/state-machine.ts';
import type { CoordinationSpec } from '../../scenario/feature-specs.ts';
import type { KvResult } from '../../workload/history.ts';
import { isForeignCommand, type KvCommand, type KvQuery, KvStateMachine } from '../../workload/kv.ts';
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
          void inner.timers?.fire(timer, meta);
          this.#recordTransition(meta, { expired: Number(timer.name) });
        },
      },
    };
  }

  override apply(command: KvCommand | SentCommand, meta: ApplyMeta): KvResult {
    if (!isCoordinationCommand(command)) return super.apply(command, meta);
    let result: unknown = null;
    try {
      result = this.#machine.apply(command.coordination, meta as TimedMeta);
      return result as KvResult;
    } finally {
      // A compare-and-set that fails changes only the chained digest, which then covers the coordination state.
      super.apply({ kind: 'cas', key: String(this.#machine[hooks].digest?.()), expected: 0, value: 0 }, meta);
      this.#recordTransition(meta, { command: command.coordination, sentAtMs: command.sentAtMs, result });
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

  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const read: Uint8Array[] = [];
    for await (const chunk of chunks) read.push(Buffer.from(chunk));
    const bytes = Buffer.concat(read);
    await super.restore(streamOf(bytes));
    await this.#machine.restore(streamOf(Buffer.from(parseHeader(bytes).coordination, 'base64')));
  }

  /** Reads the state through queries, so that the record does not depend on the events that watches receive. */
  #recordTransition({ index, term }: ApplyMeta, cause: Transition['cause']): void {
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
    this.#record({ kind: 'transition', index, term, cause, revision, entries, queues });
  }
}

function parseHeader(bytes: Uint8Array): { readonly coordination: string } {
  return JSON.parse(Buffer.from(bytes).toString().split('\n', 1).join());
}

async function* streamOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
