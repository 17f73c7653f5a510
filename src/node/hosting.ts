import type { AdminService } from './admin/admin-service.ts';
import type { RaftNodeEvents } from './base/events.ts';
import type { TurnBacklog } from './base/turn-backlog.ts';

/** The key of the internal node option that a `RaftHost` passes to its nodes. */
export const HOSTING = Symbol('hosting');

/** The link from a node to the `RaftHost` that runs it. */
export interface Hosting {
  /**
   * The `platform` option that the program gave the host, if any. The node's own options do not show this, because
   * the host always supplies a platform.
   */
  readonly customPlatform: object | undefined;
  readonly zone: string | undefined;
  readonly backlog: TurnBacklog;
  /** The host's admin API, or null if it serves none. */
  readonly admin: AdminService | null;
  /** True if the host's owner handles the node's stop, which then leaves the exit code alone. */
  readonly isStopHandled: boolean;
  /** True if the host belongs to a service. */
  readonly isOwned: boolean;
  /** Called each time the program closes the node. A leader then still has to transfer its leadership. */
  onClosing(): void;
  /** Called when the node has stopped, before the program's listeners. */
  onStopped(event: RaftNodeEvents['stopped'][0]): void;
}

/** Returns the link to the node's host, or undefined for a standalone node. */
export function hostingOf(options: object): Hosting | undefined {
  return (options as { readonly [HOSTING]?: Hosting })[HOSTING];
}

/** Returns the `platform` option that the program gave the node or its host, if any. */
export function customPlatformOf(options: { readonly platform?: object | undefined }): object | undefined {
  const hosting = hostingOf(options);
  return hosting === undefined ? options.platform : hosting.customPlatform;
}
