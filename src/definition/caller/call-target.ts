import type { RequestOptions } from '../../common/requests/request.ts';
import type { SubscribeOptions, Subscription } from '../../common/subscriptions/subscription.ts';
import type { DefinedCall } from '../base/envelope.ts';

/** A node, a client, the `machine()` of a service, a lease or a task. */
export interface CallTarget {
  readonly clusterId?: string | null | undefined;
  propose(command: DefinedCall, options?: RequestOptions): Promise<unknown>;
  read(query: DefinedCall, options?: RequestOptions): Promise<unknown>;
  subscribe(stream: string, options?: SubscribeOptions): Subscription<unknown>;
}

/** The methods that make a lease or a task a target for `bind`. */
export type FencedCalls = Pick<CallTarget, 'propose' | 'read' | 'subscribe'>;

/** @throws TypeError */
export function checkTarget(method: string, target: CallTarget): void {
  if (typeof target?.propose !== 'function' || typeof target.read !== 'function')
    throw new TypeError(`${method}: expected a node, a client, or the machine() of a service`);
}
