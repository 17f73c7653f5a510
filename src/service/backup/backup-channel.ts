import type { NodeStatus } from '../../common/status/node-status.ts';
import { members } from '../../raft/membership/configuration.ts';
import type { AcceptClientOrMember } from '../../transport/channels/member-channel.ts';
import type { AcceptClient } from '../../transport/client-channel.ts';

// The channel carries the admin protocol.
export { BACKUP_CHANNEL } from '../../transport/channels/member-channel.ts';

type Request = { readonly operation: string; readonly group: string };

/** An archive is a backup that follows the log. */
const BACKUP_OPERATIONS = ['backup', 'markLog', 'readLog'];

interface BackupPolicy {
  readonly allowsMachine: boolean;
  statusOf(group: string): NodeStatus | undefined;
}

/**
 * Lets a caller without the admin right list the groups and back them up, because a job may run on any instance, and no
 * instance should hold the admin's key. The transport has authenticated the caller as a client, which can read every key and
 * every table anyway. An application's own state machine may hold more than its queries reveal, so it has to allow this.
 * Another member has all of that state already, and calls only to find the last copy after the loss of its directory.
 */
export function acceptBackups(acceptAdmin: AcceptClient, policy: BackupPolicy): AcceptClientOrMember {
  const ids = (): string[] => {
    const status = policy.statusOf('default');
    return status === undefined ? [] : members(status.configuration).map(({ id }) => id);
  };
  const accept = restricted(acceptAdmin, (request) =>
    ['status', ...BACKUP_OPERATIONS].includes(request.operation) ? null : whyRefused(request, policy),
  );
  return Object.assign(
    restricted(acceptAdmin, (request) => whyRefused(request, policy)),
    { forMembers: { ids, accept } },
  );
}

/** Serves the admin API, but lets `refusalOf` decide each call of a caller whose certificate lacks the admin right. */
function restricted(acceptAdmin: AcceptClient, refusalOf: (request: Request) => string | null): AcceptClient {
  return (channel, identify = () => ({ address: 'unknown', certificate: null })) =>
    acceptAdmin(channel, (request) => {
      const identity = identify();
      if (request === undefined || !identity?.certificate?.adminProblem) return identity;
      return { ...identity, certificate: { ...identity.certificate, adminProblem: refusalOf(request) } };
    });
}

/** Serves the application's own thread, which can read the member's files anyway. */
export function acceptOwnBackups(acceptAdmin: AcceptClient, id: string): AcceptClient {
  return (channel) =>
    acceptAdmin(channel, () => ({
      address: 'this process',
      certificate: { subject: id, adminProblem: null },
    }));
}

function whyRefused({ operation, group }: Request, { allowsMachine, statusOf }: BackupPolicy): string | null {
  if (operation === 'hosts.list') return null;
  // Without a leader, only the statuses show which member has the last copy.
  if (operation === 'status' && statusOf(group)?.leader === null) return null;
  if (!BACKUP_OPERATIONS.includes(operation)) return `${operation} needs an admin certificate`;
  if (group === 'default' || group === 'sql' || allowsMachine) return null;
  return "a backup reveals the whole state of the service's own state machine. To allow that to every client, add `export const allowClientBackups = true` to the members' module";
}
