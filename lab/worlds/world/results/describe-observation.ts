import type { Observation } from '../../../../src/node/base/observation.ts';
import { describeEffect, describeEvent } from '../../../../src/raft/describe.ts';
import type { WorldObservation } from '../../checkers/checker.ts';
import { describeSent } from './describe-sent.ts';

/** Describes one observed event as a line of a trace, starting with the replica's id. */
export function describeObservation(world: WorldObservation): string {
  return `${world.replica} ${describeWorld(world)}`;
}

function describeWorld(world: WorldObservation): string {
  switch (world.kind) {
    case 'crashed':
      return world.power ? 'loses power' : 'is killed';
    case 'rotted':
      return `has its ${world.what} corrupted in ${world.places} ${world.places === 1 ? 'place' : 'places'}`;
    case 'wiped':
      return 'has its disk wiped';
    case 'rolled-back':
      return 'has its disk rolled back to an earlier state';
    case 'replica':
      return describe(world.observation);
  }
}

function describe(observation: Observation): string {
  switch (observation.kind) {
    case 'opened': {
      const { identity, recovered, appliedIndex } = observation;
      const { hardState, lastIndex, floor } = recovered;
      const vote = hardState.votedFor === null ? 'none' : hardState.votedFor.id;
      const log = floor.index === 0 ? `log to ${lastIndex}` : `log after ${floor.index} to ${lastIndex}`;
      const damaged = recovered.damage === null ? '' : `; damaged: ${recovered.damage.report}`;
      return `opens boot ${identity.boot}: term ${hardState.term}, voted for ${vote}, ${log}, applied ${appliedIndex}${damaged}`;
    }
    case 'write':
      return describeEffect(observation.write);
    case 'persisted':
      return `persisted write ${observation.writeId.sequence}`;
    case 'write-failed':
      return `storage failed: ${messageOf(observation.error)}`;
    case 'sent':
      return `-> ${observation.envelope.to.id} ${describeSent(observation.envelope.message)}`;
    case 'received':
      return `<- ${observation.envelope.from.id} ${describeSent(observation.envelope.message)}`;
    case 'applied':
      return `applied entry ${observation.entry.index} of term ${observation.entry.term}`;
    case 'read-called':
      return `queues read ${observation.readId}`;
    case 'read-requested':
      return `requests read index ${observation.readId.sequence}${observation.lease ? ' by lease' : ''}`;
    case 'read-granted':
      return `is granted read index ${observation.readId.sequence}: entry ${observation.index}`;
    case 'read-answered':
      return `answers read ${observation.readId} at entry ${observation.index}`;
    case 'snapshot-stored':
      return `stored snapshot ${observation.meta.index}/${observation.meta.term}, ${observation.origin}`;
    case 'restored':
      return `restored its state from snapshot ${observation.meta.index}/${observation.meta.term}`;
    case 'state-discarded':
      return 'discards its state for a repair';
    case 'alarm':
      return `alarm: ${observation.reason}`;
    case 'raft-event':
      return describeEvent(observation.event);
    case 'step':
      return 'step';
    case 'stopped':
      return observation.error === null ? 'closed' : `stopped: ${messageOf(observation.error)}`;
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
