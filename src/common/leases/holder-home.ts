import type { Clock } from '../../platform/clock.ts';
import type { Random } from '../../platform/random.ts';
import type { PlainLogger } from '../plain-logger.ts';

/** The services that the leases and workers of a definition take from the node, client or service through which they call. */
export interface HolderHome {
  readonly clock: Clock;
  readonly random: Random;
  /** Without a logger, problems become process warnings. */
  readonly logger?: PlainLogger | undefined;
  /** The lab runs each task's function through this, because a retry would hide a failed assertion from the test. */
  readonly runTask?: ((run: () => unknown) => unknown) | undefined;
  /** `close` calls these functions, which never reject. Only a service awaits them before it closes its clients. */
  readonly beforeClose?: Set<() => Promise<void>> | undefined;
}

/** This symbol is registered, because a program can hold two copies of the library. A proxy passes it on. */
export const HOME = Symbol.for('kontiki.home');

export function giveHome(target: object, home: HolderHome): void {
  Object.defineProperty(target, HOME, { value: home, configurable: true });
}

export function homeOf(target: object): HolderHome | undefined {
  return Reflect.get(target, HOME);
}
