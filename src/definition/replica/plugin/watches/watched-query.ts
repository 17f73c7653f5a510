import type { WatchRequest } from '../../../../common/watches/protocol.ts';
import type { SharedRun } from './shared-run.ts';
import type { Claimant } from './watch-budget.ts';

/** Receives the messages of watches, for one client or for the node's own process. */
export interface WatchOutlet {
  /** The name in the client's credential, if it has one. */
  readonly caller?: string | undefined;
  /** Returns true if the outlet has no room. It then calls `WatchHub.resume` for the watcher later. */
  postpones(watcher: Watcher): boolean;
  send(watcher: Watcher, message: Uint8Array): void;
  /** @param isThrown - Whether the query has thrown the error. */
  onFailed(watcher: Watcher, error: unknown, isThrown: boolean): void;
}

/** One caller's watch, as the replica sees it. */
export class Watcher {
  readonly id: number;
  readonly outlet: WatchOutlet;
  /** See `keyOfCall`. */
  readonly key: string;
  readonly claimant: Claimant;
  known: string | null;
  /** Whether the caller waits for a first value, which must come from a run after its linearizable read. */
  needsNewRun: boolean;
  hasCredit: boolean;
  /** Whether the caller has been sent `ACCEPTED`. */
  isAccepted = false;
  /** Whether the query has run for the current credit. That result is then sent even if it is stale, or writes could starve it. */
  isOwed = false;
  /** Null until the watcher has passed its linearizable read. */
  query: WatchedQuery | null = null;

  constructor(id: number, outlet: WatchOutlet, key: string, claimant: Claimant, request: WatchRequest) {
    const { known, isFresh, hasCredit } = request;
    this.claimant = claimant;
    this.id = id;
    this.outlet = outlet;
    this.key = key;
    this.known = known;
    this.needsNewRun = isFresh;
    this.hasCredit = hasCredit;
  }

  /** Whether this watcher, which has a credit, is to be sent the query's present result. */
  takesResultOf(query: WatchedQuery): boolean {
    // A first value waits for its run, and is then sent even if the caller knows it.
    if (this.needsNewRun) return this.isOwed;
    // A later value must differ from the last, and be either owed or current.
    return query.digest !== this.known && (this.isOwed || !query.isStale);
  }
}

/** One query with the input that its callers have sent. Its schema runs for each new result, because a default may be the date. */
export class WatchedQuery {
  readonly key: string;
  /** That of its first watcher. A call names its caller, and says whether it is of a stream, so the others have an equal one. */
  readonly claimant: Claimant;
  readonly watchers = new Set<Watcher>();
  /** The run that holds the latest result, or null before the first. */
  run: SharedRun<WatchedQuery> | null = null;
  /**
   * The query takes over only a run with a higher number. Such a run follows its previous result and the linearizable reads of all its
   * watchers, so no value goes back, and a first value is as fresh as that of a run of its own.
   */
  runsSeen = 0;
  /** True unless the query has the result on the applied state. */
  isStale = true;
  /** True while the next run waits for an asynchronous schema. It then finds its input in `preparedCall`. */
  isPreparing = false;
  preparedCall: unknown = null;

  constructor({ key, claimant }: Watcher) {
    this.key = key;
    this.claimant = claimant;
  }

  get digest(): string | null {
    return this.run?.digest ?? null;
  }

  get isAwaited(): boolean {
    for (const { hasCredit, isOwed } of this.watchers) if (hasCredit && !isOwed) return true;
    return false;
  }
}
