import { keepNames } from '../../platform/copies.ts';
import { KontikiError } from '../errors.ts';

const LOSSES = {
  'not-renewed': 'was not renewed in time',
  'not-found': 'no longer exists in the cluster',
  'cluster-changed': 'ended because another cluster has replaced the one that granted it',
  revoked: 'was revoked',
  closed: 'ended because its coordinator, node or client was closed',
} as const;

/** A lease has ended, and with it all that it held, such as locks or tasks. This is the `reason` of their signals. */
export class LeaseLost extends KontikiError {
  readonly code = 'KONTIKI_LEASE_LOST';
  readonly outcomeKnown = true;
  readonly reason: 'not-renewed' | 'not-found' | 'cluster-changed' | 'revoked' | 'closed';
  /**
   * @param cause - The error of the latest failed renewal, if there was one.
   * @param detail - Continues the message.
   */
  constructor(lease: number, reason: LeaseLost['reason'], cause?: unknown, detail = '') {
    super(`lease ${lease} ${LOSSES[reason]}${detail}`, cause === undefined ? undefined : { cause });
    this.reason = reason;
  }
}

keepNames({ LeaseLost });
