import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { atLineOf, captureStack } from '../call-site.ts';

/** The application did something that cannot be simulated. */
export class NotSimulated extends Error {
  override readonly name = 'NotSimulated';
}

export const USE_OUTSIDE = 'Replace real I/O with fetch() or outside(), and a model in `world`';

/** Fails the run, even if the application catches the returned error. */
export function refuse(thread: SimulatedThread, what: string, advice = USE_OUTSIDE): Error {
  const error = new NotSimulated(`${what}${atLineOf(captureStack())} cannot run in a simulation. ${advice}`);
  thread.simulation.fail(error, what);
  return error;
}
