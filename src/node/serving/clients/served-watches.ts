import { failed, type RequestOutcome } from '../../../common/client-protocol/client-answer.ts';
import { NotLeader } from '../../../common/errors.ts';
import type { WatchRequest } from '../../../common/watches/protocol.ts';
import { MalformedFrame } from '../../../transport/errors.ts';
import type { Watcher, WatchOutlet } from '../watches/watched-query.ts';
import type { AnswerQueue } from './answer-queue.ts';
import { queryFailure } from './query-failure.ts';
import type { ServingNode } from './serving-node.ts';

/** The watches of one client's channel. Like its reads, they wait while its answers do, and so queue no results. */
export class ServedWatches implements WatchOutlet {
  readonly #node: ServingNode;
  readonly #answers: Pick<AnswerQueue, 'isCongested'>;
  readonly #sendOutcome: (id: number, outcome: RequestOutcome) => void;
  readonly #stopListening: () => void;
  readonly #watchers = new Map<number, Watcher>();
  readonly #held = new Set<Watcher>();
  /** An election refuses thousands of watches at once, and creating an error costs more than refusing one. */
  readonly #noLeader = new NotLeader(null);

  constructor(
    node: ServingNode,
    answers: Pick<AnswerQueue, 'isCongested'>,
    sendOutcome: (id: number, outcome: RequestOutcome) => void,
  ) {
    this.#node = node;
    this.#answers = answers;
    this.#sendOutcome = sendOutcome;
    // A replica without a leader would stay silent while the others go on, so it makes its clients move.
    this.#stopListening = node.subscriptions.listen(() => {
      if (this.#isCutOff) node.watches.endAll(this.#watchers.values(), { error: this.#noLeader });
    });
  }

  watch(id: number, request: WatchRequest): void {
    if (this.#watchers.has(id)) throw new MalformedFrame(`the watch id ${id} is already in use`);
    try {
      if (this.#isCutOff) throw this.#noLeader;
      this.#watchers.set(id, this.#node.watches.add(id, this, request));
    } catch (error) {
      this.#sendOutcome(id, failed(error));
    }
  }

  /** Like `cancel`, ignores an unknown id, because the message may have crossed the end of the watch. */
  grant(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher !== undefined) this.#node.watches.grant(watcher);
  }

  cancel(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    this.#node.watches.remove(watcher);
    this.#forget(watcher);
  }

  resumeHeld(): void {
    for (const watcher of this.#held) this.#node.watches.resume(watcher);
    this.#held.clear();
  }

  close(): void {
    this.#node.watches.endAll(this.#watchers.values(), null);
    this.#watchers.clear();
    this.#held.clear();
    this.#stopListening();
  }

  holds(watcher: Watcher): boolean {
    // The channel may have been closed while the watcher waits for its removal.
    if (!this.#watchers.has(watcher.id)) return true;
    if (this.#answers.isCongested) this.#held.add(watcher);
    return this.#answers.isCongested;
  }

  send({ id }: Watcher, payload: Uint8Array): void {
    this.#sendOutcome(id, { kind: 'answered', payload });
  }

  onFailed(watcher: Watcher, error: unknown, isThrown: boolean): void {
    if (!this.#watchers.has(watcher.id)) return;
    this.#forget(watcher);
    this.#sendOutcome(watcher.id, isThrown ? queryFailure(error) : failed(error));
  }

  #forget(watcher: Watcher): void {
    this.#watchers.delete(watcher.id);
    this.#held.delete(watcher);
  }

  get #isCutOff(): boolean {
    return this.#node.subscriptions.parts.replica.leader === null;
  }
}
