import { useLocks } from './lock-activities.ts';
import { Participant, type ParticipantOptions } from './participant.ts';
import { useStore } from './store-activities.ts';

/**
 * Runs one participant for a few seconds. It then crashes, or finishes its activities and closes its coordinator.
 * The activities wait without a time limit, so a lost grant or event keeps the promise from resolving.
 */
export async function takePart(options: ParticipantOptions): Promise<void> {
  const participant = new Participant(options);
  const { thread, spec, coordinator } = participant;
  const activities = Promise.all([useLocks(participant), useStore(participant)]);
  await thread.sleep(participant.integer(300, 2000));
  if (participant.chance(400))
    await thread.pause(participant.integer(spec.ttlMs / 2, 2 * spec.ttlMs), participant.chance(500));
  await thread.sleep(participant.integer(0, 1000));
  if (participant.chance(700)) {
    participant.isLeaving = true;
    await activities;
    await coordinator.close();
  }
  thread.kill();
}
