/**
 * Tells a hosted replica that its drain has waited too long behind those of other groups. Most of their time
 * goes into the user's code, such as `apply` and `query`. Heartbeats and votes must not wait for that, or the
 * leaders of a busy host step down although every host answers.
 */
export interface TurnBacklog {
  createWatch(onOverdue: () => void): OverdueWatch;
}

/** A replica starts and stops its watch in every turn in which it has work, so both must be cheap. */
export interface OverdueWatch {
  /** Causes one call of `onOverdue`, unless `stop` is called soon. A repeated call changes nothing. */
  start(): void;
  stop(): void;
}
