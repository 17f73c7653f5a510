import { decodeAdminRequest } from '../../common/admin/protocol.ts';
import type { AcceptClient, ClientIdentity } from '../../transport/client-channel.ts';

/** The channel on which the instances of a service take backups. It carries the admin protocol. */
export const BACKUP_CHANNEL = 'kontiki.backup';

/**
 * Lets a caller without the admin right see the groups' statuses and back them up, because a job may run on any instance, and no
 * instance should hold the admin's key. The transport has authenticated the caller as a client, which can read every key and
 * every table anyway. An application's own state machine may hold more than its queries reveal, so it has to allow this.
 *
 * @param acceptAdmin - The admin service. It asks who the caller is for each call, while it receives that call.
 */
export function acceptBackups(acceptAdmin: AcceptClient, allowsMachine: boolean): AcceptClient {
  return (channel, identify) => {
    let problem: string | null = null;
    const identifyForCall = (): ClientIdentity | null => {
      const identity = identify === undefined ? { address: 'unknown', certificate: null } : identify();
      if (!identity?.certificate?.adminProblem) return identity;
      return { ...identity, certificate: { ...identity.certificate, adminProblem: problem } };
    };
    const admin = acceptAdmin(channel, identifyForCall);
    return {
      receive: (message) => {
        const request = decodeAdminRequest(message);
        if (request.kind === 'call') problem = whyRefused(request, allowsMachine);
        admin.receive(message);
      },
      closed: (reason) => admin.closed(reason),
    };
  };
}

/** Serves the application's own thread, which can read the member's files anyway. */
export function acceptOwnBackups(acceptAdmin: AcceptClient, id: string): AcceptClient {
  return (channel) =>
    acceptAdmin(channel, () => ({
      address: 'this process',
      certificate: { subject: id, adminProblem: null },
    }));
}

function whyRefused(
  { operation, group }: { readonly operation: string; readonly group: string },
  allowsMachine: boolean,
): string | null {
  if (operation === 'hosts.list' || operation === 'status') return null;
  if (operation !== 'backup') return `${operation} needs an admin certificate`;
  if (group === 'default' || group === 'sql' || allowsMachine) return null;
  return "a backup reveals the whole state of the service's own state machine. To allow that to every client, add `export const allowClientBackups = true` to the members' module";
}
