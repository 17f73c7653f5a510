import type { Observation } from '../../../../../src/node/base/observation.ts';

/**
 * Selects the replica events that must be sent to the test runner immediately, because it needs them to
 * inject faults. The runner reads all other events from the replica's record file after the run.
 */
export class UrgentFilter {
  #lastStep = '';

  isUrgent(observation: Observation): boolean {
    switch (observation.kind) {
      case 'opened':
      case 'write-failed':
      case 'stopped':
      case 'snapshot-stored':
      case 'restored':
        return true;
      case 'raft-event':
        return observation.event.kind !== 'commit-advanced' && observation.event.kind !== 'message-dropped';
      case 'step': {
        const { role, hardState, configurations, stall } = observation.state;
        const step = `${role} ${hardState.term} ${configurations.at(-1)?.configuration.id} ${stall?.diskNearlyFull}`;
        if (step === this.#lastStep) return false;
        this.#lastStep = step;
        return true;
      }
      default:
        return false;
    }
  }
}
