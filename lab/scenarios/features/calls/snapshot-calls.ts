import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { ChunkReader } from '../../../../src/common/chunk-reader.ts';
import { BackupFailed, Closed } from '../../../../src/common/errors.ts';
import { readSnapshotHead } from '../../../../src/node/snapshots/snapshot-head.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import {
  BACKUP_PREFIX_BYTES,
  BACKUP_TRAILER_BYTES,
  decodeBackupHead,
  decodeBackupPrefix,
} from '../../../../src/storage/backup-format.ts';
import { isDiskFull } from '../../../../src/storage/disk/refusals.ts';
import { decodeKvSnapshot } from '../../../worlds/workload/kv-snapshot.ts';
import type { KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import { decodeLevelKvSnapshot } from '../persistence/level-kv.ts';
import { type Caller, Unreachable } from './caller.ts';

/** Takes a snapshot, and checks that it is stored and covers what the replica had applied. */
export async function snapshot(caller: Caller): Promise<void> {
  const replica = caller.anyMember();
  await caller.call(replica, { name: 'snapshot()', errors: [Closed] }, async (node) => {
    const before = node.status();
    const taken = await node.snapshot().catch((error: unknown) => {
      if (isDiskFull(error)) return 'no room' as const;
      throw error;
    });
    if (taken === 'no room') return;
    const index = taken?.index ?? 0;
    const after = node.status();
    // Reopening a damaged storage can take the state machine back to an older snapshot.
    if (before.state !== 'running' || after.state !== 'running' || after.boot !== before.boot) return;
    caller.examines('outcome-is-true');
    const storedIndex = after.snapshot?.index ?? 0;
    if (index >= before.appliedIndex && index <= storedIndex) return;
    const message = `snapshot() on ${replica} resolved with entry ${index}, but the replica had applied entry ${before.appliedIndex} before the call, and its latest snapshot is at entry ${storedIndex}`;
    caller.report('outcome-is-true', message);
  });
}

/**
 * Streams a backup, sometimes so slowly that newer snapshots are taken meanwhile, and sometimes not to its
 * end. A complete backup must hold the state at its index.
 */
export async function backup(caller: Caller): Promise<void> {
  const replica = caller.anyMember();
  const contract = { name: 'backup()', errors: [BackupFailed, Closed] };
  const begun = await caller.call(replica, contract, async (node) => {
    const before = node.status();
    const stream = node.backup();
    return { node, before, stream, step: await stream.next() };
  });
  if ('error' in begun) return;
  const { node, before, stream } = begun.value;
  const chunks: Uint8Array[] = [];
  for (let { step } = begun.value; step.done !== true;) {
    chunks.push(step.value);
    await caller.sleep(caller.pick([0, 0, 0, 300]));
    const isAbandoned = caller.chance(100);
    const next = await caller.call(replica, contract, (running: KvNode) => {
      if (running !== node) throw new Unreachable();
      return isAbandoned ? stream.return(undefined) : stream.next();
    });
    if ('error' in next || isAbandoned) return;
    step = next.value;
  }
  caller.examines('outcome-is-true');
  const problem = await problemInBackup(caller, Buffer.concat(chunks), before.appliedIndex).catch(String);
  if (problem !== null) caller.report('outcome-is-true', `the backup of ${replica} is wrong: ${problem}`);
}

/** @param indexMin - The last entry that the backup must hold. */
export async function problemInBackup(
  caller: Caller,
  bytes: Buffer,
  indexMin: Index,
): Promise<string | null> {
  const body = bytes.subarray(0, -BACKUP_TRAILER_BYTES);
  if (!createHash('sha256').update(body).digest().equals(bytes.subarray(body.length)))
    return 'its checksum does not match';
  const prefix = body.subarray(0, BACKUP_PREFIX_BYTES);
  const found = decodeBackupPrefix(prefix);
  const contentAt = BACKUP_PREFIX_BYTES + (found.kind === 'found' ? found.headerBytes : 0);
  const head = decodeBackupHead(prefix, body.subarray(BACKUP_PREFIX_BYTES, contentAt));
  if (head.kind !== 'header') return `its header cannot be read (${JSON.stringify(head)})`;
  const { index, size } = head.header;
  if (index < indexMin)
    return `it ends at entry ${index}, but entry ${indexMin} had been applied before it began`;
  const content = body.subarray(contentAt);
  if (content.length !== size) return `it has ${content.length} bytes of content instead of ${size}`;
  return problemInContent(caller, content, index);
}

async function problemInContent(caller: Caller, content: Buffer, index: Index): Promise<string | null> {
  const reader = new ChunkReader(
    (async function* () {
      yield content;
    })(),
  );
  await readSnapshotHead(reader, content.length);
  const decode = caller.options.scenario.cluster.persistence ? decodeLevelKvSnapshot : decodeKvSnapshot;
  const { values } = await decode(reader.rest());
  const expected = caller.states.contentsAt(index);
  return isDeepStrictEqual(new Map(values), expected)
    ? null
    : `it holds ${JSON.stringify(values)}, but the state at its entry ${index} is ${JSON.stringify([...expected])}`;
}
