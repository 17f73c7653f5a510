import { channels, type EventMessage } from '../../../src/node/base/channels.ts';
import type { SimulatedThread } from '../../worlds/world/simulated/service/thread.ts';

/**
 * Reports each handler of a definition that fails on a member's thread. With `replicate: 'writes'`, no replica stops for
 * that, and the application can catch the error of a command and never sees that of a timer.
 */
export function watchHandlers(worker: SimulatedThread, onFailed: (error: Error) => void): void {
  // All simulated threads share the real thread's channel.
  const onMessage = (given: unknown): void => {
    const message = given as EventMessage;
    if (worker.isExecuting && message.name === 'handler-failed') onFailed(message.event.error);
  };
  channels.event.subscribe(onMessage);
  worker.onKill(() => channels.event.unsubscribe(onMessage));
}

export function lacksTimer({ message }: Error): boolean {
  return message.startsWith('the leader has no handler for the timer');
}
