import { types } from 'node:util';
import { sha256Of } from '../../platform/bytes/digest.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import { formatValue } from '../../raft/option-validation.ts';
import type { Applier } from '../apply/applier.ts';
import type { Emit } from '../base/events.ts';
import { hooks, type StateMachine } from '../base/state-machine.ts';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.ts';
import type { Peer } from './comparison.ts';
import type { Evidence, FingerprintKind } from './evidence.ts';

export type AnyStateMachine = StateMachine<never, unknown, never, unknown>;

export interface FingerprinterParts {
  readonly applier: Pick<
    Applier<unknown, unknown>,
    'pauseUntil' | 'unfinishedReplay' | 'isTorn' | 'isStopped'
  >;
  readonly taker: Pick<SnapshotTaker, 'take'>;
  readonly versions: { readonly isSupported: boolean };
  readonly emit: Emit;
}

/** The number of hex digits of a SHA-256 that make a fingerprint. */
const FINGERPRINT_DIGITS = 32;

/**
 * Makes the fingerprints of the local state: at every snapshot, and at every check entry. Each method takes the
 * evidence of the current run, so that a late result is never added to a later run.
 */
export class Fingerprinter {
  readonly kind: FingerprintKind;
  readonly #parts: FingerprinterParts;
  readonly #stateMachine: AnyStateMachine;
  readonly #onAdded: () => void;
  readonly #pending = new Set<Index>();
  #environment: string | undefined;

  constructor(parts: FingerprinterParts, stateMachine: AnyStateMachine, onAdded: () => void) {
    this.#parts = parts;
    this.#stateMachine = stateMachine;
    this.#onAdded = onAdded;
    if (stateMachine[hooks]?.digest !== undefined) this.kind = 'digest';
    else this.kind = stateMachine.snapshot === undefined ? 'none' : 'snapshot';
  }

  /** True while any fingerprint is being made. */
  get isBusy(): boolean {
    return this.#pending.size > 0;
  }

  /** Undefined unless the state machine has both `digest()` and `environment()`. It can change, as when a child process restarts. */
  get environment(): string | undefined {
    try {
      if (this.kind === 'digest') this.#environment = this.#stateMachine[hooks]?.environment?.().toString();
    } catch {
      // The hook may need a state that is being replaced. Its last result then stands.
    }
    return this.#environment;
  }

  isPending(index: Index): boolean {
    return this.#pending.has(index);
  }

  /** Called between two commands, when the last applied entry is a check entry. */
  onCheckEntry(own: Evidence, peers: readonly Peer[]): void {
    const index = own.to;
    // A fingerprint can cost a pass over the state, and a replica that catches up may have missed thousands.
    if (peers.some(({ view }) => view?.evidence.isOutdated(index))) return;
    // A check that is replayed after a restart has most likely ended, but its caller may still be waiting.
    const isStale = this.#parts.applier.unfinishedReplay !== null;
    if (this.kind === 'none' || isStale || !this.#parts.versions.isSupported) this.#add(own, index, null);
    else if (this.kind === 'digest') this.#digest(own);
    else {
      // The snapshot is later than the check entry if another one was being written.
      const digestOf = (meta: SnapshotMeta | null): string | null =>
        meta?.index === index ? meta.digest : null;
      this.#addLater(
        own,
        index,
        this.#parts.taker.take().then(digestOf, () => null),
      );
    }
  }

  /** Called between two commands, when a snapshot of the last applied entry begins. */
  onSnapshotBegun(own: Evidence): void {
    // Concurrent digests that take longer than the interval between snapshots must not pile up.
    if (this.kind === 'digest' && !this.isBusy) this.#digest(own);
  }

  /** Called when the state at the snapshot's index is known to be the snapshot's. */
  onSnapshot(own: Evidence, { index, digest }: SnapshotMeta): void {
    if (this.kind === 'snapshot' && index >= own.restoredAt && index <= own.to) this.#add(own, index, digest);
  }

  #digest(own: Evidence): void {
    const index = own.to;
    if (own.fingerprints.has(index) || this.#pending.has(index)) return;
    const failed = (error: unknown): null => {
      // A concurrent digest may fail just because the state is being replaced or closed.
      const { isTorn, isStopped } = this.#parts.applier;
      if (!isTorn && !isStopped) this.#parts.emit('digest-failed', { index, error });
      return null;
    };
    let value: string | null;
    try {
      const digest = this.#stateMachine[hooks]?.digest?.();
      if (isPromiseLike(digest)) {
        const later = Promise.resolve(digest).then(hashOf).catch(failed);
        // Unless it is concurrent, the hook may read the state until it settles.
        if (this.#stateMachine[hooks]?.digestIsConcurrent !== true) this.#parts.applier.pauseUntil(later);
        this.#addLater(own, index, later);
        return;
      }
      value = hashOf(digest);
    } catch (error) {
      value = failed(error);
    }
    this.#add(own, index, value);
  }

  #addLater(own: Evidence, index: Index, later: Promise<string | null>): void {
    this.#pending.add(index);
    later.then((value) => {
      this.#pending.delete(index);
      this.#add(own, index, value);
    });
  }

  #add(own: Evidence, index: Index, value: string | null): void {
    own.addFingerprint(index, value?.slice(0, FINGERPRINT_DIGITS) ?? null);
    this.#onAdded();
  }
}

/** Hashes the hook's result, so that a message has a fixed size and reveals nothing of the state. */
function hashOf(digest: unknown): string {
  if (typeof digest !== 'string' && !types.isUint8Array(digest))
    throw new TypeError(`digest() must return a string or a Uint8Array; found ${formatValue(digest)}`);
  return sha256Of(digest);
}
