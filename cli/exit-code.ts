/** The exit codes of `kontiki`. */
export const exitCode = {
  /** The command succeeded, and all checks passed. */
  ok: 0,
  /** A checker found a violation, or a run was inconclusive. */
  violation: 1,
  /** `kontiki verify` found corrupt or missing data in a data directory. */
  damaged: 1,
  /** A running cluster refused the operation, or the operation failed. */
  refused: 1,
  /** `kontiki status` or `kontiki check` found a problem in a cluster that still serves requests. */
  degraded: 1,
  /** The options or input files are invalid. Nothing was done. */
  badInput: 2,
  /**
   * The test harness itself failed while running a scenario, so it is unknown whether the cluster under test
   * would have passed.
   */
  labFailed: 3,
  /**
   * A command that works on data directories hit a system error, such as a disk failure. Nothing was created.
   */
  machineFailed: 3,
  /** The cluster could not be reached, or has no leader. */
  unavailable: 3,
  /** An operation on a running cluster may or may not have taken effect. */
  outcomeUnknown: 4,
  /**
   * `kontiki recover` printed which data may be lost, but changed nothing because `--confirm` was missing or
   * wrong.
   */
  notConfirmed: 4,
  /**
   * A run on real processes was starved of CPU time, so its time bounds could not be checked. All other
   * checks passed.
   */
  undecided: 4,
  /** `npm run explore` reached a limit before it had checked every execution. It found no violation. */
  unfinished: 4,
  /** The command was interrupted with Ctrl-C. */
  interrupted: 130,
} as const;

export type ExitCode = (typeof exitCode)[keyof typeof exitCode];
