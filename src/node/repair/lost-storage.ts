import type { NodeId } from '../../raft/identity.ts';
import { emptyConfiguration } from '../../raft/membership/configuration.ts';
import type { BootstrapMember } from '../../raft/message.ts';
import type { Storage, StorageInstance, StorageOpenRequest } from '../../storage/contract.ts';
import { type LostPromises, StorageRefused } from '../../storage/errors.ts';

export interface RejoinSettings {
  readonly id: NodeId;
  /** The bootstrap and join lists, which name other replicas even when the log no longer does. */
  readonly bootstrap: readonly BootstrapMember[] | null;
  readonly join: readonly BootstrapMember[] | null;
}

/**
 * Opens a storage. If its durable Raft state is lost, the storage is quarantined and this replica restarts as
 * a new server under the same id and asks to join, like a wiped replica (docs/internals/identity.md). To the others
 * this looks like a permanent crash of the old server, so it is no worse than one, however many replicas are
 * affected at once.
 *
 * The storage is not quarantined if there are no other replicas to ask, or none that would have its data,
 * because that would not help.
 *
 * @throws StorageRefused, and any other error that the storage throws.
 */
export async function openStorage(
  storage: Storage,
  request: StorageOpenRequest,
  settings: RejoinSettings,
): Promise<StorageInstance> {
  try {
    return await storage.open(request);
  } catch (error) {
    if (!(error instanceof StorageRefused) || error.lostPromises === null) throw error;
    const reasonToKeep = whyNotQuarantine(error.lostPromises, settings);
    if (reasonToKeep === null) return storage.open({ ...request, putAside: true });
    const { reason, message, lostPromises } = error;
    throw new StorageRefused(reason, `${message} ${reasonToKeep}`, { cause: error, lostPromises });
  }
}

/** Whether the options name another replica, from which a replica with an empty storage could recover. */
export function namesOthers({ id, bootstrap, join }: RejoinSettings): boolean {
  return (join ?? bootstrap ?? []).some((member) => member.id !== id);
}

/**
 * Decides what to do with a storage whose durable Raft state is lost. Returns the reason why it must be left
 * in place, or null if it should be quarantined (moved aside and replaced by an empty one).
 */
function whyNotQuarantine({ configurations }: LostPromises, settings: RejoinSettings): string | null {
  const isAnother = (member: { readonly id: NodeId }): boolean => member.id !== settings.id;
  for (const configuration of configurations) {
    const { voters, outgoing } = configuration ?? emptyConfiguration;
    if (voters.length === 0 || [...voters, ...outgoing].some(isAnother)) continue;
    return (
      'According to the readable part of its log, this replica is the only voter, so no other replica has its data. The storage was left ' +
      'unchanged.'
    );
  }
  if (namesOthers(settings)) return null;
  return (
    'Neither `bootstrap` nor `join` names another member that could readmit this replica, so the storage was left ' +
    'unchanged. If there are other members, list them in `join`, and the replica will recover from them.'
  );
}
