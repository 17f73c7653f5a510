import type { RemoteStreams } from '../../client/streams/remote-streams.ts';
import { Closed, Removed } from '../../common/errors.ts';

/**
 * Ends the watches of a definition's queries once the member is removed, with the error that a removed node gives. The member's
 * client uses no other replica, so they would wait for good. The client stays open, and the service keeps running until it is stopped.
 */
export class RemovedWatches {
  #streams: RemoteStreams | null = null;
  #error: Closed | null = null;

  /** A member that was removed while it was down can learn of that before its client exists. */
  readonly attach = (streams: RemoteStreams): void => {
    this.#streams = streams;
    streams.refuseWatches(this.#error);
  };

  /** Takes each event of the definition's replica. A leader after the removal shows that the host has a new replica. */
  onEvent(name: string, { error }: { readonly error?: unknown }): void {
    if (name === 'stopped' && error instanceof Removed) this.#error = new Closed(error);
    else if (name === 'leader-changed') this.#error = null;
    else return;
    this.#streams?.refuseWatches(this.#error);
  }
}
