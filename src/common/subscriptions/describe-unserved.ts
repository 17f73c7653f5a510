/** Explains the timeout of a subscription or watch whose replica is stuck (node/apply/standstill.ts). */
export function describeStuck(replica: string): string {
  return `${replica} knows a leader, but is neither current nor catching up: check its disk, its state machine and its link to the leader`;
}

/** Explains the timeout of a subscription or watch that has not begun, if the cause is not known. */
export function describeStarting(replica: string): string {
  return `${replica} has not finished the linearizable read that comes first, which waits for a backlog, a migration or its trial`;
}
