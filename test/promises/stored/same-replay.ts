import { expect } from 'vitest';
import type { Outcomes } from '../workloads.ts';

export interface Replay {
  readonly outcomes: Outcomes;
  /** The data and its digest, and whatever else the recording has, such as events, timers and the answers that sessions keep. */
  readonly contents: object;
}

/**
 * Demands that a log replays as it did in its release. SQLite's drivers differ in details, so a replay with another driver may depart from
 * the recording. The release itself must then depart alike. It is asked only in that case, because building it takes long.
 *
 * @param inRelease - Replays the log in the release. It is null if the recording was made with this driver.
 */
export async function expectSameReplay(
  now: Replay,
  recorded: Replay,
  inRelease: (() => Promise<Replay>) | null,
): Promise<void> {
  try {
    expect(Object.keys(recorded.outcomes).length).toBeGreaterThan(5);
    expect(now.outcomes).toEqual(recorded.outcomes);
    expect(now.contents).toMatchObject(recorded.contents);
  } catch (error) {
    if (inRelease === null) throw error;
    await expectSameReplay(now, await inRelease(), null);
  }
}
