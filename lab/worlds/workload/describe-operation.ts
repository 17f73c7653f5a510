import type { KvCall, Operation } from './history.ts';

/** Describes one operation, for example `client 2 read 17 from k1 (operation 31, 1200..1210 ms)`. */
export function describeOperation(operation: Operation): string {
  return `client ${operation.client} ${describeCall(operation)} (operation ${operation.id}, ${interval(operation)})`;
}

/** Describes what the client did or tried to do, for example `read 17 from k1`. */
export function describeCall({ call, outcome }: Operation): string {
  if (outcome?.kind === 'ok') {
    const { result } = outcome;
    if (call.kind === 'read' && result.kind === 'read')
      return `read ${formatValue(result.value)} from ${call.key}`;
    if (call.kind === 'write') return `wrote ${call.value} to ${call.key}`;
    if (call.kind === 'cas' && result.kind === 'cas') {
      const change = `${call.key} from ${formatValue(call.expected)} to ${call.value}`;
      return result.swapped ? `changed ${change}` : `did not change ${change}`;
    }
  }
  const ending = outcome === null ? 'not answered' : outcome.kind === 'failed' ? 'failed' : 'outcome unknown';
  return `tried to ${attempt(call)}, ${ending}`;
}

/** Returns the error of an operation and the replica of its last attempt, as a suffix such as ` (NotLeader, at n2)`. */
export function describeEnding({ outcome, replica, errorMessage }: Operation): string {
  const parts = [
    ...(outcome === null || outcome.kind === 'ok'
      ? []
      : [errorMessage ? `${outcome.error}: ${errorMessage}` : outcome.error]),
    ...(replica === undefined ? [] : [`at ${replica}`]),
  ];
  return parts.length === 0 ? '' : ` (${parts.join(', ')})`;
}

function attempt(call: KvCall): string {
  switch (call.kind) {
    case 'read':
      return `read ${call.key}`;
    case 'write':
      return `write ${call.value} to ${call.key}`;
    case 'cas':
      return `change ${call.key} from ${formatValue(call.expected)} to ${call.value}`;
  }
}

function interval({ calledAtMs, outcome }: Operation): string {
  return outcome?.kind === 'ok' || outcome?.kind === 'failed'
    ? `${calledAtMs}..${outcome.atMs} ms`
    : `from ${calledAtMs} ms`;
}

function formatValue(value: number | null): string {
  return value === null ? 'nothing' : String(value);
}
