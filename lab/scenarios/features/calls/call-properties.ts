/** The properties that are checked for the calls of `workload.calls`, by name. */
export const callProperties = {
  'requests-end':
    'Every call ends by its timeout or when it is aborted, with a result or a documented error.',
  'outcome-is-true': 'The result or error of a call agrees with what the replicas did.',
  'only-what-was-asked': 'A call changes what it was asked to change, and nothing else.',
  'names-the-cause': 'A wrong call or setup is refused or diagnosed at once, with its real cause.',
  'admin-right': 'A caller without the admin right gets nothing but a refusal.',
  'serves-own-callers': 'A healthy member that can reach a stable leader serves the calls made on it.',
  'serves-promptly': 'Without faults or delays, no call waits for a heartbeat, a timeout or a retry.',
  'avoids-silent-leader': 'A client that loses only its link to the leader is served through a follower.',
} as const;

export type CallProperty = keyof typeof callProperties;
