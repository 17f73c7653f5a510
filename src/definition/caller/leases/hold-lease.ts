import { InvalidOptions } from '../../../common/errors.ts';
import type { Lease as GrantedLease } from '../../../common/leases/held-lease.ts';
import { DEFAULT_TTL_MS, LEASE_LIMITS } from '../../../common/leases/limits.ts';
import type { RequestOptions } from '../../../common/requests/request.ts';
import { anInteger, type OptionTable, unchecked, validateOptions } from '../../../raft/option-validation.ts';
import type { Plan } from '../../declaration/plan.ts';
import { fenced } from '../../protocol/leases.ts';
import { type CallTarget, checkTarget, type FencedCalls } from '../call-target.ts';
import { DefinitionKeeper } from './definition-keeper.ts';
import { fencedCalls, fenceOf, markFenced } from './fenced-calls.ts';

/** A lease of a definition. Pass it to `bind`, and the calls are refused once it has ended. */
export interface Lease extends GrantedLease, FencedCalls {}

/** The options of a definition's `lease`. `timeoutMs` and `signal` limit only the wait for the grant. */
export interface LeaseOptions extends RequestOptions {
  /** For how long the cluster keeps the lease without a renewal, from 100 ms to 30 days. Default: 10,000. */
  readonly ttlMs?: number | undefined;
}

export const aTimeToLive = anInteger(LEASE_LIMITS.ttlMinMs, LEASE_LIMITS.ttlMaxMs);

const leaseOptions: OptionTable<LeaseOptions> = {
  ttlMs: aTimeToLive,
  timeoutMs: unchecked,
  signal: unchecked,
};

/** Resolves with a lease that is renewed until it ends, and that is a target for `bind`. */
export async function holdLease(plan: Plan, target: CallTarget, options: LeaseOptions = {}): Promise<Lease> {
  checkTarget('lease', target);
  const fence = fenceOf(target);
  if (fence !== undefined)
    throw new TypeError(
      `lease: expected a node, a client, or the machine() of a service, but found a ${fence.kind}`,
    );
  const problems = validateOptions(options, leaseOptions);
  if (plan.replicate === 'commands') problems.push("lease: it needs `replicate: 'writes'`");
  if (problems.length > 0) throw new InvalidOptions(problems);
  const keeper = DefinitionKeeper.of(target);
  const held = await keeper.grant(options.ttlMs ?? DEFAULT_TTL_MS, true, { ...options, queue: null });
  const { id, clusterId, ttlMs, signal } = held;
  const lease = {
    id,
    clusterId,
    ttlMs,
    signal,
    get remainingMs() {
      return held.remainingMs;
    },
    renew: (limits?: RequestOptions) => held.renew(limits),
    revoke: (limits?: RequestOptions) => held.revoke(limits),
    [Symbol.asyncDispose]: () => held[Symbol.asyncDispose](),
    ...fencedCalls(target, { lease: id }, () => (signal.aborted ? fenced('lease', signal.reason) : null)),
  };
  return markFenced(lease, { kind: 'lease', target, signal });
}
