import type { NodeId } from '../../raft/identity.ts';
import type { AcceptClient } from '../client-channel.ts';

/** The only channel that a member's certificate may open as a client. The instances of a service take backups on it. */
export const BACKUP_CHANNEL = 'kontiki.backup';

/** The acceptor of that channel. */
export interface AcceptClientOrMember extends AcceptClient {
  readonly forMembers?: {
    /** The current members. The certificate of one that was removed may still be valid. */
    ids(): readonly NodeId[];
    readonly accept: AcceptClient;
  };
}
