// A lease belongs to the named caller that was granted it. The gate only names the caller, and the state machine compares the owner,
// because the member with the connection may not have applied the grant yet.
import { AS_CALLER, type CoordinationCommand } from '../../protocol.ts';
import type { State } from '../state.ts';

/** Returns the caller that a member has put before a command or query, if any, and the call itself. */
export function callerOf<Call extends readonly unknown[]>(
  call: Call,
): readonly [caller: string | undefined, call: Call] {
  const isNamed = call[0] === AS_CALLER && typeof call[1] === 'string';
  return isNamed ? [call[1] as string, call.slice(2) as unknown as Call] : [undefined, call];
}

/** Whether the outcome of a command depends on who owns a lease. Any other command needs no caller, and so no version 3. */
export function concernsLeases(command: CoordinationCommand): boolean {
  return command[0] === 'grant' || command[0] === 'proclaim' || leasesNamedIn(command).some(Boolean);
}

export function isForeign({ leases }: State, id: unknown, caller: string): boolean {
  const lease = leases.get(id as number);
  return lease !== undefined && lease.owner !== caller;
}

export function usesForeignLease(state: State, command: CoordinationCommand, caller: string): boolean {
  const ids = command[0] === 'proclaim' ? [state.locks.leaseOfToken(command[2])] : leasesNamedIn(command);
  return ids.some((id) => isForeign(state, id, caller));
}

/** The arguments may have any shape. */
function leasesNamedIn(command: CoordinationCommand): readonly unknown[] {
  switch (command[0]) {
    case 'put':
    case 'request':
      return [command[3]];
    case 'acquire':
    case 'release':
    case 'remaining':
      return [command[1]];
    case 'renew':
    case 'revoke':
      return listOf(command[1]);
    case 'puts':
      return listOf(command[1]).filter((_, at) => at % 3 === 2);
    case 'transaction':
      return [...listOf(command[2]), ...listOf(command[3])]
        .map(listOf)
        .map((step) => step[0] === 'put' && step[3]);
    default:
      return [];
  }
}

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
