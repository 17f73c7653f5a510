import { logCodec, msgpackCodec, packLossy, userCodec } from '../common/codec/command-codec.ts';
import { logMemory } from '../common/codec/log-memory.ts';
import type { Clock } from '../platform/clock.ts';
import { nodeClock } from '../platform/node-clock.ts';
import { nodeRandom } from '../platform/node-random.ts';
import { isPromiseLike } from '../platform/promise-like.ts';
import { platformKey } from '../raft/option-validation.ts';
import type { RaftOptions } from '../raft/options.ts';
import { Applier } from './applier.ts';
import { OwnAddress } from './cluster/own-address.ts';
import { bindClockToAsyncContext } from './context-bound-clock.ts';
import type { RaftNodeEvents } from './observing/events.ts';
import { Instruments } from './observing/instruments.ts';
import { observedStateMachine } from './observing/observed-state-machine.ts';
import { ObservedStorage } from './observing/observed-storage.ts';
import { COMMAND_BYTES_MAX, type RaftNodeOptions } from './options.ts';
import { Replica } from './replica.ts';
import { PendingRequests } from './requests/pending-requests.ts';
import { ProposalQueue } from './requests/proposal-queue.ts';
import { Proposer } from './requests/proposer.ts';
import { AppliedState, ReadQueue } from './requests/read-queue.ts';
import { FirstAttempts } from './sessions/first-attempt.ts';
import { NodeSessions } from './sessions/node-sessions.ts';
import { resolveSessionLimits } from './sessions/session-limits.ts';
import { withSnapshotHead } from './sessions/snapshot-head.ts';
import { snapshotPolicy } from './snapshots/snapshot-policy.ts';
import { SnapshotTaker } from './snapshots/snapshot-taker.ts';

/** The default request timeout, in milliseconds. */
export const REQUEST_TIMEOUT_MS = 10_000;
/** The default limit on pending proposals. The same limit applies separately to pending reads. */
export const PENDING_REQUESTS_MAX = 65_536;

/** The components of a `RaftNode`. */
export interface NodeParts<Command, Result, Query, Answer> {
  readonly clock: Clock;
  readonly instruments: Instruments;
  readonly storage: ObservedStorage;
  readonly queue: ProposalQueue<Result>;
  readonly proposer: Proposer<Command, Result>;
  readonly reads: ReadQueue<Query, Answer>;
  readonly sessions: NodeSessions<Command, Result>;
  readonly applier: Applier<Command, Result>;
  readonly taker: SnapshotTaker;
  readonly replica: Replica;
}

/** Callbacks from the components into the `RaftNode` that owns them. */
export interface NodeCallbacks {
  emit<Name extends keyof RaftNodeEvents>(name: Name, ...args: RaftNodeEvents[Name]): void;
  /** @throws Closed if the node is closing or has stopped. */
  refuseProposalsWhenStopped(): void;
}

/** Creates all components of a node and wires them together, without starting any of them. */
export function assemble<Command, Result, Query, Answer>(
  options: RaftNodeOptions<Command, Result, Query, Answer>,
  raft: RaftOptions,
  callbacks: NodeCallbacks,
): NodeParts<Command, Result, Query, Answer> {
  const { id, group = 'default', stateMachine, observer = null } = options;
  const { clock: platformClock, random } = options[platformKey(options)] ?? {
    clock: nodeClock(),
    random: nodeRandom(),
  };
  const clock = bindClockToAsyncContext(platformClock);
  const codec = options.codec === undefined ? logCodec<Command>() : userCodec('codec', options.codec);
  const resultCodec =
    options.resultCodec === undefined
      ? msgpackCodec<Result>()
      : userCodec('resultCodec', options.resultCodec);
  const instruments = new Instruments({ id, group }, clock);
  const storage = new ObservedStorage(options.storage, instruments);
  const pending = new PendingRequests();
  const limits = {
    timeoutMs: options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
    pendingMax: options.pendingRequestsMax ?? PENDING_REQUESTS_MAX,
  };
  const queue = new ProposalQueue<Result>(
    clock,
    {
      ...limits,
      queuedBytesMax: raft.uncommittedBytesMax,
      batchBytesMax: raft.messageBytesMax,
      forward: options.forwardProposals,
    },
    pending,
    instruments,
    () => replica.whyNotCommitted(),
  );
  const proposer = new Proposer<Command, Result>({
    codec,
    bytesMax: options.commandBytesMax ?? COMMAND_BYTES_MAX,
    queue,
    instruments,
    refuseWhenStopped: () => callbacks.refuseProposalsWhenStopped(),
    wake: () => replica.wake(),
  });
  const sessions = new NodeSessions<Command, Result>({
    clock,
    random,
    limits: resolveSessionLimits(options),
    resultCodec,
    encodeLossy: options.resultCodec === undefined ? packLossy : null,
    // A custom codec may expose the encoded bytes to user code, which may transfer the underlying
    // ArrayBuffer. So commands share buffers only with the default codec.
    memory: options.codec === undefined ? logMemory() : Buffer.alloc,
    notKept: (index, error) => callbacks.emit('result-not-kept', { index, error }),
    encode: (command) => proposer.encode(command),
    propose: (payload, request, caller) => proposer.proposeSession(payload, request, caller),
    retryTimeoutMs: ({ forward = options.forwardProposals, timeoutMs = limits.timeoutMs }) =>
      forward === true ? timeoutMs : null,
    proposeStamp: (payload) => proposer.proposeStamp(payload),
    firstAttempts: new FirstAttempts(clock, codec, () => replica.boot),
  });
  const applier = new Applier<Command, Result>(
    observedStateMachine(stateMachine, instruments),
    codec,
    pending,
    sessions.applied,
    clock,
    (entry, result) => {
      instruments.applied(entry.index);
      observer?.({ kind: 'applied', entry, result: result ?? null });
      taker.onApplied(entry);
      reads.answerReady();
    },
  );
  const taker = new SnapshotTaker(
    stateMachine.snapshot === undefined
      ? null
      : () => {
          const chunks = stateMachine.snapshot?.();
          // The types do not allow `snapshot()` to return a promise, but it may. An async `snapshot()` can
          // read the state at any time before it settles, so applying is paused until then.
          if (isPromiseLike(chunks)) applier.holdUntil(chunks);
          return withSnapshotHead(sessions.applied.table.content(), chunks);
        },
    options.snapshots ?? snapshotPolicy(),
    () => ({ index: applier.appliedIndex, midCommand: applier.midCommand }),
    (index, error) => callbacks.emit('snapshot-failed', { index, origin: 'taken', error }),
  );
  const reads = new ReadQueue<Query, Answer>(
    clock,
    limits,
    new AppliedState(stateMachine, applier),
    {
      requestRead: (lease) => replica.requestRead(lease),
      cancelRead: (readId) => replica.cancelRead(readId),
      staleness: () => replica.staleness(),
      wakeIfQuiescent: () => {
        if (replica.isUnproven) replica.wake();
        return replica.isUnproven;
      },
      whyNotGranted: () => replica.whyNotGranted(),
    },
    instruments,
  );
  const entry = { bootstrap: options.bootstrap?.members ?? null, join: options.join?.seeds ?? null };
  const replica = new Replica(
    {
      id,
      group,
      raft,
      ...entry,
      ownAddress: new OwnAddress({
        ...entry,
        id,
        address: options.address ?? null,
        transport: options.transport,
      }),
      metadata: options.metadata ?? {},
      storage,
      transport: options.transport,
      clock,
      random,
      observer,
      storageStallMs: options.storageStallMs ?? 2 * raft.electionTimeoutMaxMs,
      applyStallMs: options.applyStallMs ?? 10 * raft.electionTimeoutMaxMs,
    },
    {
      queue,
      pending,
      applier,
      taker,
      stamps: sessions.stamps,
      reads,
      instruments,
      emit: (name, ...args) => callbacks.emit(name, ...args),
    },
  );
  return { clock, instruments, storage, queue, proposer, reads, sessions, applier, taker, replica };
}
