import type { Envelope, Message } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';

/** The changes that a service can subscribe to. The values are bits, and are combined with `|`. */
export const Change = {
  /**
   * The Raft core reported anything other than a commit or a dropped message, such as a new role, leader or
   * configuration. This also covers a restore, and the moment at which a leader has applied an entry of its term.
   */
  cluster: 1,
  /** Entries were appended, persisted, committed or applied. */
  log: 2,
  /** A session entry or a library record was applied. */
  records: 4,
  /** The core's deadline was reached. On an active leader that happens at every heartbeat. */
  deadline: 8,
} as const;

/** A feature that runs beside the Raft core for one boot. `RunningBoot` lists them. */
export interface BootService {
  /** The changes after which `afterDrain` is called. Default: none. */
  readonly watches?: number;
  /** The kinds of message that are offered to `receive`. Default: all. */
  readonly receives?: readonly Message['kind'][];
  /** Called before the first message arrives. The node may not have listeners yet. */
  begin?(): void;
  /** @returns true if the envelope was consumed, so that neither later services nor the core see it. */
  receive?(envelope: Envelope): boolean;
  /**
   * Called after the first batch of the core's effects. It is called after a later batch only if a change in
   * `watches` has happened, or if the service was passed to `BootActions.schedule`.
   *
   * @returns true to be called after the next batch too, because work is in progress.
   */
  afterDrain?(state: RaftState): boolean;
  /** Called when the boot ends. The timers of the boot's clock have already been cancelled. */
  stop?(): void;
}
