// Formats the calls with which the library keeps a lease or works on a queue. Their names and inputs would mean nothing to a user.
import { type Envelope, originOf } from '../../../src/definition/base/envelope.ts';
import { LEASE_CALL } from '../../../src/definition/protocol/leases.ts';
import { addressIn, isRound, type Report } from '../../../src/definition/protocol/queues.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';

/** The name of the command with which `underFaults` uses up the attempts of a task. */
export const EXHAUST_CALL = '#exhaust';

type Print = (value: unknown) => string;

/** Returns null for a call of the user's. */
export function describeHoldersCall(call: Envelope, print: Print): string | null {
  const [, name, input] = call;
  if (name === LEASE_CALL) return describeLeaseCall(Array.isArray(input) ? input : [], print);
  if (name === EXHAUST_CALL)
    return `${input}.work() [the task ${print(originOf(call).task?.[1])} fails until it is dead]`;
  const address = addressIn(name);
  if (address === null) return null;
  const work = `${address.queue}.work(${address.group === undefined ? '' : print({ group: address.group })})`;
  if (!isRound(input)) return work;
  const [, , free, reports] = input;
  const parts = [
    ...(reports.length > 1
      ? [`reports ${formatCounted(reports.length, 'attempt')}`]
      : reports.map((report) => describeReport(report, print))),
    ...(free > 0 || reports.length === 0 ? [`claims up to ${free}`] : []),
  ];
  return `${work} [${parts.join(', and ')}]`;
}

/** Returns the words that follow a command that was called through a task or a lease. */
export function describeFence(call: Envelope, print: Print): string {
  const { task, lease } = originOf(call);
  if (task !== undefined) return ` through the task ${print(task[1])} of ${task[0]}`;
  return lease === undefined ? '' : ` through the lease ${lease}`;
}

function describeLeaseCall([action, given, queue]: readonly unknown[], print: Print): string {
  if (action !== 'grant') return `lease.${String(action)}() [the lease ${given}]`;
  return queue ? `${queue}.work() [takes a lease]` : `lease(${print({ ttlMs: given })})`;
}

function describeReport([id, , outcome, unansweredRound]: Report, print: Print): string {
  if (unansweredRound !== undefined) return 'reports that a claim got no answer';
  const ending = outcome === true ? 'has succeeded' : outcome === false ? 'is handed back' : 'has failed';
  return `reports that the task ${print(id)} ${ending}`;
}
