import type { SessionOutcome } from '../../../../src/common/sessions/session-outcome.ts';
import { parseSessionRecord } from '../../../../src/common/sessions/session-record.ts';
import { WITHOUT_INPUT } from '../../../../src/definition/base/envelope.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { parseContentRecord } from '../../../../src/storage/library-format.ts';
import { describeOperation } from '../../workload/describe-operation.ts';
import type { History } from '../../workload/history.ts';
import { isForeignCommand, isKvCommand } from '../../workload/kv.ts';
import type { Applied } from '../applied-command.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import type { StateDigest } from '../raft/replica-equality.ts';

export interface ExactlyOnceOptions {
  readonly history: History;
  /**
   * The decoders for commands and for stored session results. Both must match the codecs that the replicas
   * use.
   */
  readonly decodeCommand: (payload: Uint8Array) => unknown;
  readonly decodeResult: (result: Uint8Array) => unknown;
  /**
   * Returns the applied index of the replica's current state machine (the only part of its state digest that
   * is needed here), or null if the replica is not running one.
   */
  readonly digestOf: (replica: NodeId) => Pick<StateDigest, 'appliedIndex'> | null;
}

/**
 * Checks that a command sent in a session takes effect once, however often it is retried, and that every
 * response repeats the first result. The checker asks the state machine itself whether an entry took effect.
 * It compares that with the outcome that the session table reports, and with the outcomes that other replicas
 * report for the same entry. Commands are identified by their values, which are unique in the workload, and
 * not by session and sequence number. At the end of the run, every acknowledged command must have taken
 * effect with the result that the client received, and no failed command may have taken effect.
 *
 * Does not check: whether an unknown outcome could have been avoided, or whether a retry gets a response at
 * all.
 */
export class ExactlyOnce implements Checker {
  readonly name = 'exactly-once';
  readonly property =
    'A command in a session takes effect at most once, exactly once if acknowledged, and every response repeats its first result (dissertation 6.3).';
  readonly watches = ['applied'] as const;
  readonly #options: ExactlyOnceOptions;
  /** The executed command of each session and sequence. */
  readonly #executed = new Map<string, Uint8Array>();
  /**
   * The first execution of each command, keyed by the value that the command writes, which is unique in the
   * workload.
   */
  readonly #effects = new Map<number, Effect>();
  /**
   * For each log entry that belongs to a client session, by index: its outcome (such as executed, repeated or
   * refused) on the first replica that applied it.
   */
  readonly #outcomes = new Map<Index, { readonly outcome: string; readonly firstBy: NodeId }>();

  /**
   * The values written without a session, by clients that connect for a single operation. The
   * acknowledged-writes checker covers these.
   */
  readonly #writtenWithoutSession = new Set<number>();

  constructor(options: ExactlyOnceOptions) {
    this.#options = options;
  }

  get hasExamined(): boolean {
    return this.#effects.size > 0;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'applied') return null;
    return this.#checkApplied(world.replica, world.observation);
  }

  finish(): string | null {
    for (const operation of this.#options.history.operations) {
      const { call, outcome } = operation;
      if (call.kind === 'read') continue;
      const effect = this.#effects.get(call.value);
      const description = describeOperation(operation);
      if (outcome?.kind === 'failed' && effect !== undefined) {
        return `${description} was reported as having no effect, but ${effect.firstBy} applied it as entry ${effect.index}`;
      }
      if (outcome?.kind === 'ok') {
        const returned = JSON.stringify(outcome.result);
        if (effect === undefined && this.#writtenWithoutSession.has(call.value)) continue;
        if (effect === undefined) return `${description} was acknowledged, but no replica applied it`;
        if (returned !== effect.result) {
          return `${description} returned ${returned}; its first result was ${effect.result}, from entry ${effect.index}`;
        }
      }
    }
    return null;
  }

  #checkApplied(replica: NodeId, { entry, result }: Applied): string | null {
    if (entry.kind === 'command') {
      const plain = this.#options.decodeCommand(entry.payload);
      if (isKvCommand(plain)) this.#writtenWithoutSession.add(plain.value);
    }
    // A record with a part of a migration has no outcome.
    if (entry.kind !== 'session' || (result === null && parseContentRecord(entry.payload) !== null))
      return null;
    const outcome = result as SessionOutcome;
    const tookEffect = this.#options.digestOf(replica)?.appliedIndex === entry.index;
    const at = `${replica}, at entry ${entry.index},`;
    const disagreement = this.#compareOutcome(replica, entry.index, outcome);
    if (disagreement !== null) return `${at} ${disagreement}`;
    if (tookEffect !== (outcome.kind === 'executed')) {
      return `${at} reports the outcome ${outcome.kind}, but its state machine ${tookEffect ? 'received a' : 'received no'} command`;
    }
    if (outcome.kind !== 'executed' && outcome.kind !== 'repeated') return null;
    const payload = this.#commandOf(entry.payload, outcome.kind === 'executed');
    const command = payload === null ? null : this.#options.decodeCommand(payload);
    if (isForeignCommand(command)) return null;
    if (!isKvCommand(command)) return `${at} applied something that is not a command of the workload`;
    const description = `the command that sets ${command.key} to ${command.value}`;
    if (outcome.result === null) return `${at} stored no result for ${description}`;
    const answer = JSON.stringify(this.#options.decodeResult(outcome.result));
    const effect = this.#effects.get(command.value);
    if (outcome.kind === 'executed') {
      if (effect === undefined) {
        this.#effects.set(command.value, { index: entry.index, result: answer, firstBy: replica });
        return null;
      }
      if (effect.index !== entry.index) {
        return `${description} took effect twice: as entry ${effect.index} and, on ${replica}, as entry ${entry.index}`;
      }
    }
    if (effect === undefined)
      return `${at} answered ${description} with ${answer}, but no replica ever applied it`;
    if (effect.result === answer) return null;
    return `${at} answered ${description} with ${answer}; its first result was ${effect.result}, from entry ${effect.index}`;
  }

  /** The leader of a definition removes the input of a duplicate, so only the session and the sequence identify that. */
  #commandOf(payload: Uint8Array, isExecuted: boolean): Uint8Array | null {
    const record = parseSessionRecord(payload);
    if (record.kind !== 'command') return null;
    const attempt = `${record.id.salt} ${record.id.index} ${record.sequence}`;
    if (isExecuted) this.#executed.set(attempt, record.command);
    const isWithoutInput = Buffer.compare(record.command, WITHOUT_INPUT) === 0;
    return (isWithoutInput && this.#executed.get(attempt)) || record.command;
  }

  #compareOutcome(replica: NodeId, index: Index, outcome: SessionOutcome): string | null {
    const here = 'reason' in outcome ? `${outcome.kind} (${outcome.reason})` : outcome.kind;
    const known = this.#outcomes.get(index);
    if (known === undefined) this.#outcomes.set(index, { outcome: here, firstBy: replica });
    else if (known.outcome !== here)
      return `reports the outcome ${here}, but ${known.firstBy} reported ${known.outcome}`;
    return null;
  }
}

interface Effect {
  readonly index: Index;
  /** The command's result, serialized as JSON. */
  readonly result: string;
  readonly firstBy: NodeId;
}
