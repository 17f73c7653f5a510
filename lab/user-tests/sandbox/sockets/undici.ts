import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { refuse } from '../application/refusal.ts';
import { captureStack } from '../call-site.ts';

/**
 * The package drives all its timeouts with one shared timer, which would belong to the first process that has used it.
 *
 * @throws NotSimulated if the package `undici` is on the stack.
 */
export function refuseUndici(thread: SimulatedThread): void {
  if (/node_modules[/\\]undici[/\\]/.test(Object(captureStack()).stack))
    throw refuse(thread, 'the package undici', 'Use the global fetch(), or node:http');
}
