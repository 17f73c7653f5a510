import { Closed, CommandRefused } from '../../../common/errors.ts';
import { type HeldLease, type LeaseConnection, leaseCounts } from '../../../common/leases/held-lease.ts';
import { type HolderHome, homeOf } from '../../../common/leases/holder-home.ts';
import { LeaseKeeper } from '../../../common/leases/lease-keeper.ts';
import { DEFAULT_CLOCK_DRIFT_MAX_RATIO, RETRY_MS } from '../../../common/leases/limits.ts';
import { ThrottledLog, warningLogger } from '../../../common/plain-logger.ts';
import type { Pin } from '../../../common/requests/pin.ts';
import type { RequestOptions } from '../../../common/requests/request.ts';
import { Pacer } from '../../../platform/slices.ts';
import { nodeClock } from '../../../platform/system/node-clock.ts';
import { nodeRandom } from '../../../platform/system/node-random.ts';
import { isInstance } from '../../../platform/thrown-value.ts';
import { sleep } from '../../../platform/timer.ts';
import { type DefinedCall, type Envelope, ORIGINAL_FORMAT } from '../../base/envelope.ts';
import { withModeAdvice } from '../../base/refusals.ts';
import { LEASE_CALL, type LeaseAnswer, type LeaseCall, type WorkerLabel } from '../../protocol/leases.ts';
import { failureIn } from '../../protocol/writes-entry.ts';
import type { CallTarget } from '../call-target.ts';

interface Grant extends RequestOptions {
  /** The queue whose worker asks for the lease, or null. */
  readonly queue: string | null;
  readonly worker?: WorkerLabel;
}

type Connection = LeaseConnection & { isClosed: boolean };

const keepers = new WeakMap<CallTarget, DefinitionKeeper>();

/**
 * Keeps the leases of a definition that one node, client or service holds. Their calls need no pin, because no cluster repeats the id
 * of a lease, and a new one refuses those of its predecessor.
 */
export class DefinitionKeeper extends LeaseKeeper<Connection, Grant> {
  readonly holdings = 'Its tasks and its claims';
  readonly target: CallTarget;
  readonly home: HolderHome;
  /** Each function ends a worker, and resolves once its tasks have ended. */
  readonly #workers = new Set<() => Promise<void>>();
  #pendingGrants = 0;
  /** The leader's date in the latest answer, less this process's monotonic time at its arrival. */
  #dateAheadMs = 0;

  static of(target: CallTarget): DefinitionKeeper {
    return keepers.getOrInsertComputed(target, () => new DefinitionKeeper(target));
  }

  private constructor(target: CallTarget) {
    const home = homeOf(target) ?? { clock: nodeClock(), random: nodeRandom() };
    super(connectionOf(home), DEFAULT_CLOCK_DRIFT_MAX_RATIO);
    this.target = target;
    this.home = home;
  }

  /** Registers a worker until the result is disposed of. */
  addWorker(stop: () => Promise<void>): Disposable {
    this.#workers.add(stop);
    this.onChanged();
    return {
      [Symbol.dispose]: () => {
        this.#workers.delete(stop);
        this.onChanged();
      },
    };
  }

  override async grant(ttlMs: number, keepAlive: boolean, options: Grant): Promise<HeldLease> {
    this.#pendingGrants += 1;
    this.onChanged();
    try {
      return await super.grant(ttlMs, keepAlive, options);
    } finally {
      this.#pendingGrants -= 1;
      this.onChanged();
    }
  }

  /** The home refers to a keeper only while that has something to end. A program may make a new wrapper of its client for each request. */
  protected override onChanged(): void {
    if (this.held.size + this.#workers.size + this.#pendingGrants > 0) this.home.beforeClose?.add(this.#end);
    else this.home.beforeClose?.delete(this.#end);
  }

  readonly #end = async (): Promise<void> => {
    while (this.#workers.size > 0) await Promise.all([...this.#workers].map((stop) => stop()));
    this.connection.isClosed = true;
    await this.close();
  };

  /** The leader's date, as the answers show it. It is behind by their transit, so a worker never claims a task too early. */
  get leaderDateMs(): number {
    return this.home.clock.now() + this.#dateAheadMs;
  }

  /** Sends one of Kontiki's own commands, whose answer begins with the leader's date. */
  async send<Answer extends readonly [dateMs: number, ...unknown[]]>(
    call: Envelope,
    { timeoutMs, signal }: RequestOptions,
    priority: 'high' | 'normal' = 'normal',
  ): Promise<Answer> {
    const options = { timeoutMs, signal, priority, forward: true };
    try {
      const answer = (await this.target.propose(call as unknown as DefinedCall, options)) as Answer;
      this.#dateAheadMs = answer[0] - this.home.clock.now();
      return answer;
    } catch (error) {
      throw isInstance(error, CommandRefused) ? (failureIn(error) ?? withModeAdvice(error)) : error;
    }
  }

  protected async proposeGrant(ttlMs: number, options: Grant, pin: Pin): Promise<number> {
    const { queue, worker } = options;
    const [id] = await this.#call(
      worker ? ['grant', ttlMs, queue, worker] : ['grant', ttlMs, queue],
      options,
    );
    pin.clusterId = this.target.clusterId ?? null;
    return id as number;
  }

  protected proposeRenewal(ids: readonly number[], options: RequestOptions): Promise<readonly number[]> {
    return this.#call(['renew', ids], options);
  }

  protected proposeRevocation(ids: readonly number[], options: RequestOptions): Promise<unknown> {
    return this.#call(['revoke', ids], options);
  }

  /** Only a renewal may overtake other commands, because its effect does not depend on their order. */
  async #call(call: LeaseCall, options: RequestOptions): Promise<readonly number[]> {
    const priority = call[0] === 'renew' ? 'high' : 'normal';
    const [, ids] = await this.send<LeaseAnswer>([ORIGINAL_FORMAT, LEASE_CALL, call], options, priority);
    return ids;
  }
}

function connectionOf({ clock, logger = warningLogger('KONTIKI_WORKER') }: HolderHome): Connection {
  return {
    clock,
    pacer: new Pacer(clock),
    problems: new ThrottledLog(logger, clock),
    counts: leaseCounts(),
    isClosed: false,
    refuseWhenClosed() {
      if (this.isClosed) throw new Closed(null, 'client');
    },
    currentCluster: () => null,
    pause: (signal) => sleep(clock, RETRY_MS, signal),
  };
}
