/** A cluster, its callers and its outages. All times are in virtual milliseconds, counted from the first call. */
export interface Workload {
  readonly seed: number;
  /** The first member is the first leader. */
  readonly members: readonly Member[];
  /** The mean cost of `apply`. */
  readonly applyMs: number;
  /** If this is not 0, the state machine is persistent, and its `commit` costs this much for a batch of any size. */
  readonly commitMs: number;
  /** Whether the state machine is persistent, and pays for its commands only in their commit. */
  readonly paysInCommit: boolean;
  /** Whether the state machine declares timers, so that the leader puts a time record before its batches. */
  readonly hasTimers?: boolean;
  /** Whether the state machine requires stamps, so that the leader puts a stamp record before its batches. */
  readonly hasStamps?: boolean;
  /** The delay of each link, in one direction. */
  readonly latencyMs: number;
  /** Whether the members have `forwardProposals`. */
  readonly forwards: boolean;
  readonly groups: readonly CallerGroup[];
  readonly outages: readonly Outage[];
}

export interface Member {
  readonly id: string;
  /** The factor by which this member's machine multiplies every cost. */
  readonly slowdown: number;
  readonly priority: number;
}

/** Callers that make the same calls in the same place. */
export interface CallerGroup {
  /** `leader` is whichever member leads at the time of a call, and `client` is a remote client. */
  readonly place: Member['id'] | 'leader' | 'client';
  readonly call: Write | Read;
  /** A fixed number of callers who each wait for their last answer, or calls at a fixed rate. */
  readonly load: { readonly callers: number } | { readonly perSecond: number };
  readonly fromMs: number;
  readonly toMs: number;
  readonly timeoutMs: number;
  /**
   * If this is set, a call passes a signal that aborts after this time, instead of `timeoutMs`. Its member then
   * assumes the default timeout, and cannot tell when the caller will leave.
   */
  readonly signalMs?: number;
}

export interface Write {
  readonly kind: 'write';
  readonly priority: 'normal' | 'high';
  readonly bytes: number;
  /** The cost of the command, as a multiple of `applyMs`. */
  readonly weight: number;
}

/** A query takes its time from the processor that `apply` needs too. */
export interface Read {
  readonly kind: 'read';
  readonly consistency: 'linearizable' | 'local';
  readonly costMs: number;
}

export interface Outage {
  readonly kind: 'cut' | 'restart';
  readonly member: Member['id'] | 'leader';
  readonly atMs: number;
  readonly forMs: number;
}

/** Returns the lines with which a report describes a workload. Its groups have the numbers that a difference uses. */
export function describeWorkload(workload: Workload): string[] {
  const { members, applyMs, commitMs, latencyMs, forwards, groups, outages } = workload;
  const costs = `${workload.paysInCommit ? 'each committed command' : 'apply'} ${applyMs} ms${commitMs > 0 ? `, commit ${commitMs} ms` : ''}, links ${latencyMs} ms`;
  const records = `${workload.hasTimers ? ', timers' : ''}${workload.hasStamps ? ', stamps' : ''}`;
  return [
    `${members.map(describeMember).join(', ')}; ${costs}${records}, ${forwards ? 'with' : 'without'} forwarding`,
    ...groups.map((group, at) => `group ${at + 1}: ${describeGroup(group)}`),
    ...describeOutages(outages),
  ];
}

function describeMember({ id, slowdown, priority }: Member): string {
  return `${id}${slowdown === 1 ? '' : ` (cost x${slowdown})`}${priority === 100 ? '' : ` (priority ${priority})`}`;
}

function describeGroup({ place, call, load, fromMs, toMs, timeoutMs, signalMs }: CallerGroup): string {
  const amount = 'callers' in load ? `${load.callers} callers of` : `${load.perSecond}/s`;
  const calls =
    call.kind === 'read'
      ? `${call.consistency} reads of ${call.costMs} ms`
      : `${call.priority} writes of ${call.bytes} bytes${call.weight === 1 ? '' : ` (cost x${call.weight})`}`;
  const limit = signalMs === undefined ? `timeout ${timeoutMs / 1000} s` : `signal ${signalMs / 1000} s`;
  return `${amount} ${calls} on ${place}, from ${fromMs / 1000} to ${toMs / 1000} s, ${limit}`;
}

function describeOutages(outages: readonly Outage[]): string[] {
  const [first] = outages;
  if (first === undefined) return [];
  const times = outages.map(({ atMs }) => atMs / 1000).join(', ');
  return [`${first.kind} of ${first.member} for ${first.forMs / 1000} s, at ${times} s`];
}
