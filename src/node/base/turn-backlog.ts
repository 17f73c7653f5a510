/**
 * Tells a hosted replica that its drain has waited too long behind those of other groups. Most of their time goes
 * into the user's code, such as `apply` and `query`. Heartbeats and votes must not wait for that, or the leaders of
 * a busy host step down although every host answers.
 */
export interface TurnBacklog {
  /** Calls `onOverdue` once, unless `unwatch` is called soon. A repeated call changes nothing. */
  watch(onOverdue: () => void): void;
  unwatch(onOverdue: () => void): void;
}
