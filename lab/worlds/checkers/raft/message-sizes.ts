import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import { entryBytes } from '../../../../src/raft/log/entry-size.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import type { RaftOptions } from '../../../../src/raft/options.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks the sizes of the messages that carry entries or parts of a snapshot.
 *
 * Does not check: how full the last message of a step is, or one whose entries were read from the storage.
 */
export class MessageSizes implements Checker {
  readonly name = 'message-sizes';
  readonly property =
    'Entries and snapshots are sent in as few messages as the size limits allow, and no fewer.';
  readonly watches = ['sent', 'write', 'step'] as const;
  hasExamined = false;
  /**
   * The messages with entries or data that each replica has sent since its last step, in batches. A write ends a batch,
   * because it is the core's last effect. On a busy host, a leader can append and send many times between two steps.
   */
  readonly #sent = new Map<NodeId, Envelope[][]>();

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation } = world;
    const batches = this.#sent.get(replica);
    if (observation.kind === 'sent') this.#onSent(replica, observation.envelope);
    if (observation.kind === 'write') batches?.push([]);
    if (observation.kind !== 'step' || batches === undefined) return null;
    this.#sent.delete(replica);
    this.hasExamined = true;
    for (const sent of batches)
      for (const [at, envelope] of sent.entries()) {
        const problem = findWrongSize(envelope, sent.slice(at + 1, at + 3), observation.state.options);
        if (problem !== null) return `${replica} sent ${envelope.to.id} ${problem}`;
      }
    return null;
  }

  #onSent(replica: NodeId, envelope: Envelope): void {
    const { kind } = envelope.message;
    if (kind !== 'AppendEntries' && kind !== 'InstallSnapshot') return;
    const batches = this.#sent.get(replica) ?? [[]];
    batches.at(-1)?.push(envelope);
    this.#sent.set(replica, batches);
  }
}

function findWrongSize(
  { to, message }: Envelope,
  later: readonly Envelope[],
  options: RaftOptions,
): string | null {
  if (message.kind === 'InstallSnapshot') {
    const expected = Math.min(options.snapshotChunkBytes, message.snapshot.size - message.offset);
    const { length } = message.data;
    return length === expected ? null : `a snapshot chunk of ${length} bytes instead of ${expected}`;
  }
  if (message.kind !== 'AppendEntries') return null;
  const { entries } = message;
  const { messageBytesMax } = options;
  if (entries.length > 1 && bytesOf(entries) > messageBytesMax)
    return `${bytesOf(entries)} bytes of entries in one message; at most ${messageBytesMax} were allowed`;
  // One step can send a batch from the storage and then one from the cache, or take its effects twice. So only a
  // series of three messages shows that they are too small.
  const series = [...entries];
  for (const next of later) {
    const follows = next.to.id === to.id && next.message.kind === 'AppendEntries';
    if (!follows || series.length === 0 || next.message.entries[0]?.index !== (series.at(-1)?.index ?? 0) + 1)
      return null;
    series.push(...next.message.entries);
  }
  const isWasteful = later.length === 2 && bytesOf(series) <= messageBytesMax;
  return isWasteful ? `three messages for ${bytesOf(series)} bytes of entries that fit in one` : null;
}

const bytesOf = (entries: readonly Entry[]): number => entries.reduce((sum, one) => sum + entryBytes(one), 0);
