import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import { canLeadAlone } from '../../raft/membership/membership.ts';
import { currentWithinMs } from '../../raft/reads/keeping-up.ts';
import type { RaftState } from '../../raft/state.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';
import type { BootService } from '../base/service.ts';
import { CatchingUp, type CatchUpParts } from './catching-up.ts';

interface StandstillParts extends CatchUpParts {
  readonly settings: { readonly applyStallMs: number; readonly clock: Clock };
  readonly replica: Pick<ReplicaHandle, 'withCore'> & {
    readonly running: { readonly agreement: { readonly notices: { readonly isObeying: boolean } } } | null;
  };
}

/**
 * Detects that a replica is stuck: it knows a leader, but is neither current nor catching up. A nearly full disk, a hung disk or
 * state machine, and a link that carries only the leader's messages all cause that. The watches and subscriptions of such a replica
 * look like those of a quiet cluster, so their timeouts must run. Nothing is refused or ended here.
 *
 * A replica is current while it gets new freshness proofs (raft/reads/freshness.ts), which heartbeats bring in an idle cluster too.
 * Staleness alone would not do, because it also grows under overload, during a snapshot's transfer and during a migration.
 *
 * Heartbeats cause the checks. A replica that knows a leader sends or receives them, unless it is quiescent, is the sole voter or
 * awaits the trial of a migration, and then no other replica has a later state. The migration of a sole voter is an exception,
 * because it holds up new watches. Only that needs a timer.
 */
export class Standstill implements BootService {
  isStuck = false;
  /** Whether a definition's migration was being applied, or was waiting for its slot, at the last check. */
  isMigrating = false;
  readonly #parts: StandstillParts;
  readonly #onChange: () => void;
  readonly #catchingUp: CatchingUp;
  /** The time since the replica was last current or made progress. */
  #forMs = 0;
  /** The time of the last check, or null if the time since then does not count. */
  #checkedAt: number | null = null;
  #provenAt: number | undefined;
  #timer: Timer | null = null;

  constructor(parts: StandstillParts, onChange: () => void) {
    this.#parts = parts;
    this.#onChange = onChange;
    this.#catchingUp = new CatchingUp(parts);
  }

  afterDrain(state: RaftState): boolean {
    const { now, leader, rests, options } = state;
    // A longer gap shows that this process was paused or blocked, or that its storage was being reopened.
    const elapsedMs = Math.min(now - (this.#checkedAt ?? now), options.electionTimeoutMinMs);
    // A leader that tries a migration may be silent for the time that it has announced, and appends no command meanwhile.
    const awaitsTrial = this.#parts.replica.running?.agreement.notices.isObeying === true;
    // Without a leader, the timeouts run anyway.
    this.#checkedAt = leader === null || rests || awaitsTrial ? null : now;
    this.#followMigration(state);
    const isCatchingUp = this.#catchingUp.check(state);
    if (this.#takeProof(state) || isCatchingUp) {
      this.#forMs = 0;
      this.#catchingUp.reset();
      this.#setStuck(false);
    } else {
      this.#forMs += Math.max(0, elapsedMs);
      if (this.#forMs > this.#limitMs(state)) this.#setStuck(true);
    }
    return true;
  }

  stop(): void {
    this.#timer?.stop();
  }

  #followMigration({ role, progress, options }: RaftState): void {
    const { applier, versions, settings, replica } = this.#parts;
    const isMigrating = applier.isMigrating && versions.reportsMigrationSteps;
    if (isMigrating && role === 'leader' && progress.length === 0) {
      this.#timer ??= new Timer(settings.clock);
      this.#timer.startIfIdle(options.heartbeatIntervalMs, () =>
        replica.withCore((now, core) => core.tick(now)),
      );
    } else this.#timer?.stop();
    if (isMigrating === this.isMigrating) return;
    this.isMigrating = isMigrating;
    this.#onChange();
  }

  #takeProof(state: RaftState): boolean {
    const provenAt = state.freshness.proven?.at;
    const isNew = provenAt !== undefined && provenAt !== this.#provenAt;
    this.#provenAt = provenAt;
    return isNew || state.rests || (state.role === 'leader' && canLeadAlone(state) && !this.isMigrating);
  }

  /** One command, a slow disk's operation or the wait for a snapshot's next chunk can take much longer than a heartbeat. */
  #limitMs(state: RaftState): number {
    const { applier, settings } = this.#parts;
    const isApplying = !applier.isIdle || state.applyingIndex > state.appliedIndex;
    const isWriting = state.writes.length > 0 && !state.stall.storageStalled;
    const isBusy = isApplying || isWriting || state.receiving?.term === state.hardState.term;
    return Math.max(currentWithinMs(state), isBusy ? settings.applyStallMs : 0);
  }

  #setStuck(isStuck: boolean): void {
    if (isStuck === this.isStuck) return;
    this.isStuck = isStuck;
    this.#onChange();
  }
}
