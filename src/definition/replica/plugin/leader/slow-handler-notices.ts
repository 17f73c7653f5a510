import type { BootService } from '../../../../node/base/service.ts';
import type { PluginBoot } from '../../../../node/runtime/plugin.ts';
import { members } from '../../../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../../../raft/membership/membership.ts';
import type { RaftState } from '../../../../raft/state.ts';

type NoticeBoot = Pick<PluginBoot, 'core' | 'clock' | 'agreement' | 'actions'>;

/** For this long after a slow handler, a silent failure of this leader is detected later. */
const NOTICES_MS = 60_000;
/** The trials of migrations are numbered from 1. */
const NO_TRIAL = 0;

/**
 * Asks the followers for patience after a handler or a query has blocked this replica for long (see `TrialNotices`). A handler that
 * costs its leader the term is lost, so its timer or its retry would depose every successor too.
 */
export class SlowHandlerNotices implements BootService {
  readonly #boot: NoticeBoot;
  /** The recent pauses. Each expires by itself, so that short ones do not keep the longest in effect. */
  #pauses: { readonly forMs: number; readonly at: number }[] = [];
  #sentAt = Number.NEGATIVE_INFINITY;

  constructor(boot: NoticeBoot) {
    this.#boot = boot;
  }

  onBlocked(forMs: number): void {
    if (forMs <= this.#boot.core.state.options.electionTimeoutMinMs / 2) return;
    this.#pauses.push({ forMs, at: this.#boot.clock.now() });
    this.#boot.actions.schedule(this);
  }

  afterDrain({ role, options }: RaftState): boolean {
    if (this.#pauses.length === 0) return false;
    // A trial sends notices of its own.
    if (this.#boot.agreement.isTrying) return true;
    const now = this.#boot.clock.now();
    this.#pauses = this.#pauses.filter(({ at }) => Math.abs(now - at) <= NOTICES_MS);
    if (this.#pauses.length === 0) {
      this.#boot.actions.input((at, core) => core.expectPauses(at, false));
    } else if (role === 'leader' && Math.abs(now - this.#sentAt) >= options.heartbeatIntervalMs) {
      this.#sentAt = now;
      this.#send(2 * (options.electionTimeoutMaxMs + Math.max(...this.#pauses.map(({ forMs }) => forMs))));
    }
    return true;
  }

  #send(waitMs: number): void {
    this.#boot.agreement.notices.send(members(currentConfiguration(this.#boot.core.state)), NO_TRIAL, waitMs);
    this.#boot.actions.input((now, core) => core.expectPauses(now, true));
  }
}
