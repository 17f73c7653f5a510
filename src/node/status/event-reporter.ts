import { EventEmitter } from 'node:events';
import type { Logger } from 'pino';
import { guardedLogger } from '../../common/plain-logger.ts';
import { isWorkerThread } from '../../platform/system/node-machine.ts';
import type { EventName, RaftNodeEvents } from '../base/events.ts';
import { logEvents } from './logging.ts';
import { type NamedEvent, onUnhandledEvent } from './unhandled-events.ts';

export interface EventReporterSettings {
  /** The name of the node or host in process warnings, such as "replica n1". */
  readonly subject: string;
  readonly logger: Logger | undefined;
  /**
   * True if the `platform` option replaces the clock. The replica is then probably simulated and does not own
   * the process, so it emits no process warnings and leaves the exit code alone.
   */
  readonly hasCustomPlatform: boolean;
  /** True for a hosted node, whose host logs and warns about the events of the shared transport. */
  readonly sharesTransport: boolean;
  /** True if the host's owner handles the replica's stop, which then leaves the exit code alone. */
  readonly isStopHandled?: boolean | undefined;
}

/** The emitter on which the program listens: a `RaftNode` or a `RaftHost`. */
interface PublicEmitter {
  rawListeners(name: string): unknown[];
}

/**
 * Reports the events of a node or host to the logger and to the program's listeners. An event without a
 * listener may also become a process warning and an exit code.
 */
export class EventReporter {
  /**
   * The emitter for Kontiki's own listeners. They are kept apart from the program's, so that they do not
   * count as handling an event, and `removeAllListeners` does not remove them.
   */
  readonly internal = new EventEmitter<RaftNodeEvents>();
  readonly #emitter: PublicEmitter;
  readonly #settings: EventReporterSettings;

  constructor(emitter: PublicEmitter, settings: EventReporterSettings) {
    this.#emitter = emitter;
    this.#settings = settings;
    // The log of a simulation must not depend on the thread that runs it.
    if (settings.logger !== undefined)
      logEvents(this.internal, guardedLogger(settings.logger), isWorkerThread && !settings.hasCustomPlatform);
  }

  /**
   * Reports an event. An exception from a listener is rethrown as an uncaught exception, so that it affects
   * neither the source of the event nor the other listeners.
   */
  report(name: EventName, event: object): void {
    const { subject, logger, hasCustomPlatform, sharesTransport, isStopHandled } = this.#settings;
    const listeners = this.#emitter.rawListeners(name);
    if (name !== 'transport' || !sharesTransport) {
      const isHandled = listeners.length > 0 || (name === 'stopped' && isStopHandled);
      if (!hasCustomPlatform && !isHandled)
        onUnhandledEvent(subject, { name, event } as NamedEvent, logger !== undefined);
      this.#call(this.internal.rawListeners(name), event);
    }
    this.#call(listeners, event);
  }

  #call(listeners: readonly unknown[], event: object): void {
    for (const listener of listeners as readonly ((event: object) => void)[]) {
      try {
        listener.call(this.#emitter, event);
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
