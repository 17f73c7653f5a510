import { BackupFailed } from '../../common/errors.ts';
import { sha256 } from '../../platform/bytes/digest.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { encodeBackupHead, encodeBackupTrailer } from '../../storage/backup-format.ts';
import type { Boot } from '../base/boot.ts';

const KEPT_BYTES_MAX = 64 * 1024 * 1024;
const CHUNK_BYTES = 1024 * 1024;

/**
 * Streams a backup straight from the state machine, for a replica that has no storage to put a snapshot in. The head of a
 * backup needs the snapshot's size and digest, so a snapshot that is too large to keep in memory is taken twice. The state
 * does not change in between, because the replica's last boot has ended.
 */
export async function* streamUnstoredBackup(
  { core }: Boot,
  applier: { readonly appliedIndex: number; readonly midCommand: boolean; idle(): Promise<void> },
  snapshot: () => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  await applier.idle();
  const { clusterId, group } = core.state;
  const index = applier.appliedIndex;
  const term = core.termAt(index);
  if (clusterId === null || !term || applier.midCommand)
    throw new BackupFailed('this replica has no complete state; back up another member', {
      reason: 'nothing-applied',
    });
  const { size, digest, kept } = await measure(piecesOf(snapshot));
  const configuration = core.configurationAt(index);
  const head = encodeBackupHead({ index, term, configuration, size, digest, clusterId, group });
  const [ofBackup, ofContent] = [sha256(), sha256()];
  ofBackup.update(head);
  yield head;
  for await (const chunk of kept ?? piecesOf(snapshot)) {
    ofBackup.update(chunk);
    ofContent.update(chunk);
    yield chunk;
  }
  if (ofContent.finish() !== digest)
    throw snapshotFailed(new Error('two snapshots of the same state differ'));
  yield encodeBackupTrailer(ofBackup);
}

async function measure(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ size: number; digest: string; kept: Uint8Array[] | null }> {
  const digest = sha256();
  let kept: Uint8Array[] | null = [];
  let size = 0;
  for await (const chunk of chunks) {
    digest.update(chunk);
    size += chunk.length;
    if (size > KEPT_BYTES_MAX) kept = null;
    kept?.push(chunk);
  }
  return { size, digest: digest.finish(), kept };
}

/** Copies the chunks, because a state machine may reuse its buffer, and splits them so that each fits a message. */
async function* piecesOf(snapshot: () => AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    for await (const chunk of snapshot())
      for (let at = 0; at < chunk.length; at += CHUNK_BYTES)
        yield Buffer.from(chunk.subarray(at, at + CHUNK_BYTES));
  } catch (cause) {
    throw snapshotFailed(cause);
  }
}

function snapshotFailed(cause: unknown): BackupFailed {
  return new BackupFailed(`the state machine could not take a snapshot: ${messageOf(cause)}`, {
    reason: 'snapshot-failed',
    cause,
  });
}
