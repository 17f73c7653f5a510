import type { AdminRefusal } from '../../common/admin/errors.ts';
import type { GroupId } from '../../raft/identity.ts';

/** The identity of the caller of an admin operation. */
export interface AdminCaller {
  /** The remote address of the connection, or `unknown` if the transport does not report it. */
  readonly address: string;
  /** The name in the caller's credential, or the subject of its certificate, such as `OU=kontiki-admin, CN=alice`. Null without TLS. */
  readonly subject: string | null;
}

/** One step of an admin call that changes the cluster or reveals its data. */
export interface AdminCallEvent {
  /** A number that is the same in all events of one call. */
  readonly call: number;
  readonly phase: 'started' | 'succeeded' | 'failed';
  readonly operation: string;
  readonly group: GroupId;
  readonly arguments: Readonly<Record<string, unknown>>;
  readonly caller: AdminCaller;
  /** The error's message in the phase `failed`, and otherwise null. */
  readonly error: string | null;
}

/** An admin call from a caller without the admin right. */
export interface AdminRefusedEvent {
  readonly operation: string;
  readonly group: GroupId;
  readonly caller: AdminCaller;
  readonly reason: AdminRefusal;
  readonly message: string;
}

export const describeCaller = ({ address, subject }: AdminCaller): string =>
  `${subject ?? 'a caller without a certificate'} at ${address}`;

export function describeAdminCall({ operation, phase, caller, error }: AdminCallEvent): string {
  return `admin call ${operation} from ${describeCaller(caller)} ${phase}${error === null ? '' : `: ${error}`}`;
}
