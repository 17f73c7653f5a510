import type { Admin, ClusterStatus } from '../../../src/client/index.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { STATUS_TIMEOUT_MS } from '../cluster/status-report.ts';
import { REFRESH_MS } from './protocol.ts';

type Member = ClusterStatus['members'][number];

const BRIEF_MS = REFRESH_MS / 2;

/**
 * Reads the status of one group again and again, without waiting each time for a member that is known to be silent. Only a read with the
 * whole timeout may find a member silent, so the verdict is that of `kontiki status`. Such reads go on in the background, and notice when
 * the member answers again, however slowly.
 */
export class StatusPoll {
  readonly #admin: Admin;
  readonly #context: ClusterContext;
  /** The result of the last read with the whole timeout, if that was slow. */
  #slow: ClusterStatus | undefined;
  #fullReads = 0;

  constructor(admin: Admin, context: ClusterContext) {
    this.#admin = admin;
    this.#context = context;
  }

  async read(): Promise<ClusterStatus> {
    if (this.#slow === undefined) return this.#readFully();
    const full = this.#fullReads === 0 ? this.#readFully() : undefined;
    // The next read meets the same failure.
    full?.catch(() => {});
    const brief = await this.#admin.status({ signal: this.#context.signal, timeoutMs: BRIEF_MS });
    const members = brief.members.map((one) => (one.error?.reason === 'timed-out' ? this.#known(one) : one));
    if (!members.every((one) => one !== undefined)) return full ?? this.#readFully();
    // A conflict may rest on the answer of a slow endpoint.
    return { ...this.#slow, ...brief, members };
  }

  /** Returns the member with the failure that the last full read has found, if it has found one. */
  #known({ id, address }: Member): Member | undefined {
    return this.#slow?.members.find((one) => one.id === id && one.address === address && one.status === null);
  }

  async #readFully(): Promise<ClusterStatus> {
    const { clock, signal, connection } = this.#context;
    const [startedAt, timeoutMs] = [clock.now(), connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS];
    let slow: ClusterStatus | undefined;
    this.#fullReads += 1;
    try {
      const found = await this.#admin.status({ signal, timeoutMs });
      if (timeoutMs > BRIEF_MS && clock.now() > startedAt + BRIEF_MS) slow = found;
      return found;
    } finally {
      this.#slow = slow;
      this.#fullReads -= 1;
    }
  }
}
