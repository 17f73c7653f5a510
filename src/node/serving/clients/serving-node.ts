import type { LongQueries } from '../../../common/client-protocol/notice.ts';
import { type CommandCodec, remoteCodec } from '../../../common/codec/command-codec.ts';
import { isPackedBytes } from '../../../common/codec/value-packer.ts';
import type { WeightLimit } from '../../../common/requests/weight-limit.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { ClientChannel } from '../../../transport/client-channel.ts';
import { hooks, type StateMachineHooks } from '../../base/state-machine.ts';
import type { ServedReadOptions } from '../../requests/read-queue.ts';
import type { AnyNodeParts } from '../served-parts.ts';
import type { WatchHub } from '../watches/watch-hub.ts';

/** The public methods of `RaftNode` that serve clients. Importing the class would form a cycle. */
interface NodeApi extends Pick<AnyNodeParts['sessions'], 'session'> {
  read(query: unknown, options: ServedReadOptions): Promise<unknown>;
}

interface ServingOptions {
  readonly stateMachine: { readonly [hooks]?: StateMachineHooks | undefined };
  readonly readConsistency?: ServedReadOptions['consistency'];
  readonly codec?: CommandCodec<unknown> | undefined;
  readonly queryCodec?: CommandCodec<unknown> | undefined;
  readonly answerCodec?: CommandCodec<unknown> | undefined;
}

/** The components, codecs and counters that all client connections of one node share. */
export class ServingNode {
  readonly api: NodeApi;
  readonly clock: AnyNodeParts['clock'];
  readonly reads: Pick<AnyNodeParts['reads'], 'resumeHeld' | 'tryBarrier'>;
  readonly sessions: AnyNodeParts['sessions'];
  readonly subscriptions: AnyNodeParts['subscriptions'];
  readonly queries: CommandCodec<unknown>;
  readonly answers: CommandCodec<unknown>;
  /** Null with a custom codec, whose queries cannot be weighed. */
  readonly queryWeights: WeightLimit | null;
  readonly longQueries: LongQueries;
  readonly takesBarriers: boolean;
  readonly isLong: (query: unknown) => boolean;
  readonly channels = new Set<ClientChannel>();
  /** The total size of the in-flight requests of all clients, except those whose answers are waiting. */
  requestBytes = 0;
  readonly #parts: AnyNodeParts;
  readonly #commands: CommandCodec<unknown>;
  readonly #usesDefaultCodec: boolean;

  constructor(api: NodeApi, parts: AnyNodeParts, options: ServingOptions) {
    this.api = api;
    this.clock = parts.clock;
    this.reads = parts.reads;
    this.sessions = parts.sessions;
    this.subscriptions = parts.subscriptions;
    this.queries = remoteCodec('queryCodec', options.queryCodec);
    this.answers = remoteCodec('answerCodec', options.answerCodec);
    this.queryWeights = options.queryCodec === undefined ? parts.weights : null;
    const given = options.stateMachine[hooks];
    const declared = given?.longQueries ?? false;
    this.longQueries = typeof declared === 'function' ? 'some' : declared ? 'all' : 'none';
    this.isLong = typeof declared === 'function' ? declared.bind(given) : () => declared;
    this.takesBarriers = (options.readConsistency ?? 'linearizable') === 'linearizable';
    this.#parts = parts;
    this.#commands = remoteCodec('codec', options.codec);
    this.#usesDefaultCodec = options.codec === undefined;
  }

  get watches(): WatchHub {
    return this.#parts.watches.hub;
  }

  /** The highest log index that an answer completed by now can reflect. */
  get answeredIndex(): Index {
    return Math.max(this.#parts.applier.appliedIndex, this.#parts.reads.highestQueried);
  }

  /**
   * The highest log index that the event histories can reflect. They change before `appliedIndex` does, for example
   * while a persistent state machine commits an entry or a snapshot.
   */
  get emittedIndex(): Index {
    const { applier, replica } = this.#parts;
    if (applier.isTorn) return Math.max(this.answeredIndex, replica.lastState?.commitIndex ?? 0);
    return Math.max(this.answeredIndex, applier.appliedIndex + (applier.midCommand ? 1 : 0));
  }

  /**
   * Validates a client's encoded command, and returns the bytes to append to the log. Every replica must be
   * able to decode every log entry, so only bytes that this node's codec would produce are appended.
   *
   * @throws if the codec cannot decode or re-encode the command, or the command is too large or too heavy.
   */
  admit(command: Uint8Array): Uint8Array {
    const { queue, commandWeights } = this.#parts;
    // A custom codec may shorten a command, so only the default one knows the size in advance.
    if (this.#usesDefaultCodec) {
      queue.checkSize(command);
      if (isPackedBytes(command)) return command;
    }
    try {
      commandWeights?.check('command', command);
    } catch (error) {
      this.countRefusal('proposal', error);
      throw error;
    }
    return queue.encode(this.#commands.decode(command));
  }

  /** Counts a request that has failed before it reached the node's queues. */
  countRefusal(kind: 'proposal' | 'read', error: unknown): void {
    this.#parts.instruments.requestRefused(kind, error);
  }
}
