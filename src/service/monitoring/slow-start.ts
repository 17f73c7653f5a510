import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { MemberSettings } from '../settings.ts';

const INTERVAL_MS = 10_000;

/**
 * Warns at intervals that a member is still opening its groups, until the returned function is called. Opening restores their
 * snapshots and replays their logs, which takes long with much data, and a silent start looks like a hang.
 */
export function warnOfSlowStart(
  clock: Clock,
  { id, directory }: Pick<MemberSettings, 'id' | 'directory'>,
  warn: (message: string) => void,
): () => void {
  const timer = new Timer(clock);
  const beganAt = clock.now();
  const report = (): void => {
    const seconds = Math.round((clock.now() - beganAt) / 1000);
    warn(
      `${id} is still starting after ${seconds} s: a large state in ${directory}, or a migration, can take that long`,
    );
    timer.start(INTERVAL_MS, report);
  };
  timer.start(INTERVAL_MS, report);
  return () => timer.stop();
}
