import type { Operation, OperationOutcome } from '../../workload/history.ts';

/** A call to a user's code, as text for a report. */
export interface ShownCall {
  readonly caller: string;
  readonly text: string;
  readonly atMs: number;
  /** Set if a fault has lost or delayed its answer. A failure then always lists the call. */
  readonly hadFault?: boolean;
  /** Null if the call has not returned. */
  readonly outcome: {
    readonly kind: OperationOutcome['kind'];
    readonly atMs: number;
    readonly text: string;
  } | null;
}

export function describeShownCall({ caller, text, outcome }: ShownCall): string {
  return `${caller}: ${text} -> ${outcome?.text ?? 'did not return'}`;
}

/**
 * The report draws only the times and the outcome of an operation, so each call is presented to it as a read.
 */
export function operationOf(
  { text, atMs, outcome }: Omit<ShownCall, 'caller'>,
  id: number,
  client: number,
): Operation {
  const ended: OperationOutcome | null = outcome && {
    ...outcome,
    sequence: outcome.atMs,
    error: outcome.text,
    result: { kind: 'read', value: null },
  };
  return {
    id,
    client,
    call: { kind: 'read', key: text },
    calledAtMs: atMs,
    calledSequence: atMs,
    outcome: ended,
  };
}
