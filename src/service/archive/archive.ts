import type { AdminServers } from '../../client/admin/admin-servers.ts';
import { AdminRefused } from '../../common/admin/errors.ts';
import { BackupFailed } from '../../common/errors.ts';
import type { Disk } from '../../platform/disk.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { sleep, Timer } from '../../platform/timer.ts';
import type { GroupId } from '../../raft/identity.ts';
import { ArchiveFolder } from './folder.ts';
import { type ArchiveLog, Follower } from './follower.ts';
import { LogSource } from './log-source.ts';
import { resumptionOf } from './resumption.ts';

export interface ArchiveSettings {
  readonly folder: string;
  readonly disk: Disk;
  /** The archive closes these connections when it ends. */
  readonly servers: AdminServers;
  /** The only group to follow. Default: all groups of a service, or else `default`. */
  readonly group?: GroupId | undefined;
  readonly keepMs?: number | undefined;
  readonly signal: AbortSignal;
  readonly log: ArchiveLog;
  /** Keeps the folder out of git. A simulation has no such function. */
  readonly writeIgnoreFile?: (folder: string) => void;
}

const MOMENT_EVERY_MS = 1000;
/** A stopped archive has this long to record its last moment. */
const LAST_ROUND_MS = 3000;
const LAST_RETRY_MS = 200;
const WARNING_EVERY_MS = 60_000;

/**
 * Runs an archive until the signal stops it. Once it has recorded or confirmed a moment, it outlasts every failure.
 *
 * @throws RecoveryRefused or the disk's error if the folder cannot be used, or AdminRefused or BackupFailed if the members refuse an archive.
 */
export async function runArchive(settings: ArchiveSettings): Promise<void> {
  const { disk, servers, signal } = settings;
  const { clock } = servers.settings;
  const warn = repeatedWarning(settings);
  const onWait = (): void => warn('lock', `Another archive has ${settings.folder}, so this one waits.`);
  try {
    const folder = await ArchiveFolder.open(settings.folder, { disk, clock }, { signal, onWait });
    if (folder !== null) settings.writeIgnoreFile?.(settings.folder);
    if (folder !== null) await follow(folder, settings, warn).finally(() => folder.close());
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    servers.close();
  }
}

async function follow(
  folder: ArchiveFolder,
  { servers, group, keepMs, signal, log }: ArchiveSettings,
  warn: (subject: string, message: string) => void,
): Promise<void> {
  const { clock, random, clusterId } = servers.settings;
  const source = new LogSource(servers);
  const found = await resumptionOf(folder, signal);
  const stopped = new AbortController();
  const stopListening = onAbort(signal, () => stopped.abort());
  let refusal: unknown = null;
  let refusals = 0;
  let hasFailed = false;
  const onFailed = (doing: string, error: unknown): void => {
    if (stopped.signal.aborted) return;
    hasFailed = true;
    refusals += Number(isRefusal(error) && !follower.hasCaughtUp);
    if (isRefusal(error) && !follower.hasCaughtUp && refusals >= source.memberCount) {
      refusal = withRemedy(error);
      stopped.abort();
    } else if (!isRefusal(error) || follower.hasCaughtUp)
      warn(doing, `The archive cannot ${doing}, and will try again: ${messageOf(withRemedy(error))}`);
  };
  const id = found.id ?? Buffer.from(random.bytes(8)).toString('hex');
  const parts = { folder, source, clock, log, group, clusterId, keepMs, signal: stopped.signal, onFailed };
  const follower: Follower = new Follower(parts, { ...found, id });
  // A round in progress may finish, and one more must succeed. So the archive has all that was acknowledged before it was stopped.
  const [overdue, timer] = [new AbortController(), new Timer(clock)];
  onAbort(stopped.signal, () => timer.start(follower.hasCaughtUp ? LAST_ROUND_MS : 0, () => overdue.abort()));
  let isLast = false;
  let lastFailure: unknown = null;
  while (!isLast && !overdue.signal.aborted) {
    isLast = stopped.signal.aborted;
    const beganAt = clock.now();
    try {
      await follower.round(overdue.signal);
      lastFailure = null;
      if (hasFailed && follower.isCurrent) log.info('The archive is up to date again.');
      hasFailed &&= !follower.isCurrent;
    } catch (error) {
      onFailed('record a moment', error);
      lastFailure = error;
      if (isLast) await sleep(clock, LAST_RETRY_MS, overdue.signal);
      isLast = false;
    }
    await sleep(clock, Math.max(0, beganAt + MOMENT_EVERY_MS - clock.now()), stopped.signal);
  }
  timer.stop();
  stopListening();
  await follower.close();
  if (refusal !== null) throw refusal;
  if (!isLast && follower.hasCaughtUp) log.warn(withoutLastMoment(lastFailure));
}

function withoutLastMoment(failure: unknown): string {
  const why = failure === null ? `it took over ${LAST_ROUND_MS / 1000} s` : messageOf(failure);
  return `The archive stops without a last moment, and may lack the latest writes: ${why}`;
}

/** Whether only an operator can remove the cause. */
function isRefusal(error: unknown): boolean {
  if (error instanceof BackupFailed) return error.reason === 'no-snapshot-method';
  return error instanceof AdminRefused && error.reason !== 'cluster-changed';
}

function withRemedy(error: unknown): unknown {
  // A service of 0.13.0 refuses a client's unknown operation as one that needs the admin right.
  const isOld =
    error instanceof AdminRefused &&
    (error.reason === 'unknown-operation' || /^markLog needs an admin certificate/.test(error.message));
  if (!isOld) return error;
  return new AdminRefused('the members cannot serve an archive. Upgrade them to Kontiki 0.14.0 or later', {
    reason: 'unknown-operation',
    cause: error,
  });
}

/** Returns a function that logs each subject at most once a minute. */
function repeatedWarning({ log, servers }: ArchiveSettings): (subject: string, message: string) => void {
  const warnedAt = new Map<string, number>();
  return (subject, message) => {
    const now = servers.settings.clock.now();
    if (now - (warnedAt.get(subject) ?? Number.NEGATIVE_INFINITY) < WARNING_EVERY_MS) return;
    warnedAt.set(subject, now);
    log.warn(message);
  };
}
