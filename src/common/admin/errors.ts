import { keepNames } from '../../platform/copies.ts';
import type { InterruptionReason } from '../error-reasons.ts';
import { ErrorWithReason } from '../errors.ts';

/** Why a replica refuses an admin call. See docs/reference/admin.md for how to handle each one. */
export type AdminRefusal =
  /** The caller's certificate is valid for a client, but lacks the admin right. */
  | 'not-admin'
  /** The caller's credential lacks the grant for this operation. */
  | 'not-allowed'
  /** The connection has no TLS, and the replica does not set `serveAdmin: { insecure: true }`. */
  | 'not-secure'
  /** The TLS handshake failed, or the caller's certificate is not a client's. */
  | 'not-trusted'
  /** The replica was opened without `serveAdmin`, or its release has no admin API. */
  | 'not-enabled'
  /** The replica does not have this operation, for example because it is not on a `RaftHost`. */
  | 'unknown-operation'
  | 'unknown-group'
  | 'unknown-member'
  /** The replica belongs to another cluster than the one that this client has used. */
  | 'cluster-changed'
  /** The client's `members` lead to different clusters, or to hosts that no group connects. */
  | 'mixed-clusters'
  /** The client's `members` do not lead to the cluster that its `clusterId` option names. */
  | 'wrong-cluster';

/** An admin call was refused and had no effect. Repeating it does not help until an operator changes something. */
export class AdminRefused extends ErrorWithReason<AdminRefusal> {
  readonly code = 'KONTIKI_ADMIN_REFUSED';
  readonly outcomeKnown = true;
}

/** An admin call did not finish, and changed nothing. It is safe to repeat it. */
export class AdminFailed extends ErrorWithReason<
  | InterruptionReason
  /** The connection to the replica could not be made, or was lost. */
  | 'unreachable'
  /** The operation threw an error that is not one of Kontiki's, for example in the state machine's `snapshot`. */
  | 'operation-failed'
> {
  readonly code = 'KONTIKI_ADMIN_FAILED';
  readonly outcomeKnown = true;
}

keepNames({ AdminRefused, AdminFailed });
