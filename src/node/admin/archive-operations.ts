// The member's side of common/admin/archive-protocol.ts.
import {
  type BatchEnd,
  encodeBatch,
  endAt,
  isArchiveReport,
  type LogMark,
} from '../../common/admin/archive-protocol.ts';
import { AdminFailed, AdminRefused } from '../../common/admin/errors.ts';
import { BackupFailed, InvalidOptions } from '../../common/errors.ts';
import { sizes } from '../../platform/sizes.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { Entry, Index } from '../../raft/log/entry.ts';
import { termAt } from '../../raft/log/log.ts';
import { members, SERVICE_MEMBER } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isIntegerIn } from '../../raft/option-validation.ts';
import { EntriesGone } from '../../storage/errors.ts';
import type { RunningBoot } from '../runtime/running-boot.ts';
import type { AnyNodeParts } from '../runtime/served-parts.ts';
import type { AdminCall } from './admin-call.ts';
import { catchUp } from './catch-up.ts';

const POLL_MS = 10;

export async function markLog(parts: AnyNodeParts, call: AdminCall): Promise<LogMark> {
  // The hold must last while there is no quorum.
  takeReport(parts, call);
  const index = await catchUp(parts, call);
  const { state } = runningBootOf(parts);
  const listed = members(currentConfiguration(state));
  return {
    clusterId: state.clusterId as ClusterId,
    index,
    activatedAt: parts.versions.active.index,
    environment: parts.versions.environment ?? null,
    isService: listed.some(({ metadata }) => metadata?.[SERVICE_MEMBER] !== undefined),
    members: listed.map(({ id, address }) => ({ id, address })),
  };
}

/** Sends the committed entries that follow `after`, up to `to` at most. */
export async function readLog(parts: AnyNodeParts, call: AdminCall): Promise<BatchEnd> {
  const { clusterId, after, to } = call.arguments;
  const { index, term, checksum } = Object(after);
  if (!isIntegerIn(index, 1) || !isIntegerIn(to, index + 1))
    throw new InvalidOptions(['expected an entry as `after`, and a later index as `to`']);
  const running = runningBootOf(parts);
  if (running.state.clusterId !== clusterId)
    throw new AdminRefused(`the replica does not belong to cluster ${String(clusterId)}`, {
      reason: 'cluster-changed',
    });
  takeReport(parts, call);
  const entries = await committedEntries(parts, running, { from: index + 1, to }, call);
  const last = entries?.at(-1);
  if (entries === null || last === undefined) return 'dropped';
  const [own] = (await committedEntries(parts, running, { from: index, to: index }, call)) ?? [];
  // Of the entry at its floor, the log knows only the term.
  const ownEnd = own ? endAt(own) : { term: termAt(running.state.log, index) ?? term, checksum };
  if (ownEnd.term !== term || ownEnd.checksum !== (checksum ?? ownEnd.checksum)) return 'replaced';
  const batch = encodeBatch(entries);
  call.progress(null);
  for (let at = 0; at < batch.length; at += sizes.backupChunkBytes)
    await call.send(batch.subarray(at, at + sizes.backupChunkBytes));
  return endAt(last);
}

/**
 * Up to `settledIndex` the log holds the committed entries, which never change (paper 5.4.3). The storage has them too only up to
 * the durable index. Beyond that it may still have those of a deposed leader, whose truncation is pending.
 */
async function committedEntries(
  parts: AnyNodeParts,
  running: RunningBoot,
  { from, to }: { readonly from: Index; readonly to: Index },
  call: AdminCall,
): Promise<Entry[] | null> {
  const { state, boot } = running;
  const readable = (): Index => Math.min(to, state.settledIndex, state.durable.index);
  while (readable() < from && from > state.log.floorIndex) {
    if (call.remainingMs <= 0)
      throw new AdminFailed(`the replica does not have entry ${from} yet`, { reason: 'timed-out' });
    await call.sleep(POLL_MS);
    runningBootOf(parts, running);
  }
  if (from <= state.log.floorIndex) return null;
  try {
    return await boot.log.read({ from, to: readable(), bytesMax: sizes.sequentialReadBytes });
  } catch (error) {
    if (error instanceof EntriesGone) return null;
    runningBootOf(parts, running).actions.storageFailed(error);
    throw reopened();
  }
}

function takeReport(parts: AnyNodeParts, { arguments: { report } }: AdminCall): void {
  if (!isArchiveReport(report)) throw new InvalidOptions(['report: expected the report of an archive']);
  runningBootOf(parts).holds.report(report);
}

function runningBootOf({ replica }: AnyNodeParts, expected = replica.running): RunningBoot {
  replica.refuseWhenStopped();
  if (replica.lost !== null) throw new BackupFailed(replica.lost.report, { reason: 'isolated' });
  if (expected === null || replica.running !== expected) throw reopened();
  return expected;
}

const reopened = (): BackupFailed =>
  new BackupFailed('the storage was reopened; try again', { reason: 'storage-reopened' });
