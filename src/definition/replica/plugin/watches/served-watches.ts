import { failed } from '../../../../common/client-protocol/client-answer.ts';
import { NotLeader, Overloaded } from '../../../../common/errors.ts';
import type { WatchRequest } from '../../../../common/watches/protocol.ts';
import { queryFailure } from '../../../../node/reads/query-failure.ts';
import type { ChannelWatches, WatchChannel } from '../../../../node/reads/watch-hooks.ts';
import { MalformedFrame } from '../../../../transport/errors.ts';
import type { WatchHub } from './watch-hub.ts';
import type { Watcher, WatchOutlet } from './watched-query.ts';

/** The watches of one client's channel. Like its reads, they wait while its answers do, and so queue no results. */
export class ServedWatches implements ChannelWatches, WatchOutlet {
  readonly #hub: WatchHub;
  readonly #channel: WatchChannel;
  readonly #stopListening: () => void;
  readonly #watchers = new Map<number, Watcher>();
  readonly #postponed = new Set<Watcher>();
  /** An election refuses thousands of watches at once, and creating an error costs more than refusing one. */
  readonly #noLeader = new NotLeader(null);

  constructor(hub: WatchHub, channel: WatchChannel) {
    this.#hub = hub;
    this.#channel = channel;
    // A replica without a leader would stay silent while the others go on, so it makes its clients move.
    this.#stopListening = hub.subscriptions.listen(() => {
      if (hub.subscriptions.isCutOff) hub.endAll(this.#watchers.values(), { error: this.#noLeader });
    });
  }

  get caller(): string | undefined {
    return this.#channel.caller;
  }

  watch(id: number, request: WatchRequest): void {
    if (this.#watchers.has(id)) throw new MalformedFrame(`the watch id ${id} is already in use`);
    try {
      if (this.#hub.subscriptions.isCutOff) throw this.#noLeader;
      this.#watchers.set(id, this.#hub.add(id, this, request));
    } catch (error) {
      if (error instanceof Overloaded) this.#channel.onOverloaded(error);
      this.#channel.send(id, failed(error));
    }
  }

  grant(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher !== undefined) this.#hub.grant(watcher);
  }

  cancel(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    this.#hub.remove(watcher);
    this.#forget(watcher);
  }

  resumePostponed(): void {
    for (const watcher of this.#postponed) this.#hub.resume(watcher);
    this.#postponed.clear();
  }

  close(): void {
    this.#hub.endAll(this.#watchers.values(), null);
    this.#watchers.clear();
    this.#postponed.clear();
    this.#stopListening();
  }

  postpones(watcher: Watcher): boolean {
    // The channel may have been closed while the watcher waits for its removal.
    if (!this.#watchers.has(watcher.id)) return true;
    if (this.#channel.answers.isCongested) this.#postponed.add(watcher);
    return this.#channel.answers.isCongested;
  }

  send({ id }: Watcher, payload: Uint8Array): void {
    this.#channel.send(id, { kind: 'answered', payload });
  }

  onFailed(watcher: Watcher, error: unknown, isThrown: boolean): void {
    if (!this.#watchers.has(watcher.id)) return;
    this.#forget(watcher);
    if (!isThrown && error instanceof Overloaded) this.#channel.onOverloaded(error);
    this.#channel.send(watcher.id, isThrown ? queryFailure(error) : failed(error));
  }

  #forget(watcher: Watcher): void {
    this.#watchers.delete(watcher.id);
    this.#postponed.delete(watcher);
  }
}
