import { sharedByCopies } from '../../platform/copies.ts';

/** The `commandBytesMax` of each node that has set it, for the parts of Kontiki that join calls into one command. */
export const commandLimits = sharedByCopies('commandLimits', new WeakMap<object, number>());

/**
 * The functions that send the calls that are waiting to be joined, each for at most a turn. A client runs them before
 * it closes, because it still completes the commands that it has been given. The list is global, since a wrapper can hide
 * which client a call is for.
 */
export const pendingFlushes = sharedByCopies('pendingFlushes', new Set<() => void>());
