import { type Member, workWhileLeader } from './leader-activity.ts';
import { useLocks } from './lock-activities.ts';
import { useModel } from './model/use-model.ts';
import { Participant, type ParticipantOptions } from './participant.ts';
import { useStore } from './store-activities.ts';

/**
 * Runs one participant for a few seconds. It then crashes, or finishes its activities and closes its coordinator.
 * The activities wait without a time limit, so a lost grant or event keeps the promise from resolving.
 *
 * @param member - Present if the participant runs inside a member.
 */
export async function takePart(options: ParticipantOptions, member?: Member): Promise<void> {
  const participant = new Participant(options);
  const { thread, coordinator } = participant;
  const activities = options.spec.model
    ? useModel(participant)
    : Promise.all([useLocks(participant), useStore(participant)]);
  const ended = new AbortController();
  if (member !== undefined) void workWhileLeader(participant, member, options.clock, ended.signal);
  const lifeMs = participant.integer(500, 3000);
  participant.maybePause(200, participant.integer(0, lifeMs));
  await thread.sleep(lifeMs);
  if (participant.chance(700)) {
    participant.isLeaving = true;
    await activities;
    await coordinator.close();
  }
  ended.abort();
  thread.kill();
}
