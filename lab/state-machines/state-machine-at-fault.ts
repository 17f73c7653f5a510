import type { FaultKind } from './fault.ts';

/**
 * Thrown by `underFaults` when a state machine violates a requirement for replication. The message describes
 * the bug and how to reproduce it.
 */
export class StateMachineAtFault extends Error {
  readonly code = 'KONTIKI_STATE_MACHINE_AT_FAULT';
  readonly kind: FaultKind;
  constructor(message: string, kind: FaultKind) {
    super(message);
    this.name = 'StateMachineAtFault';
    this.kind = kind;
  }
}
