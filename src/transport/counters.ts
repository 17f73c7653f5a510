import type { HandshakeRefusal, TransportStats } from './contract.ts';

/**
 * The cumulative counters in `TransportStats`, which an endpoint increments as events happen. The other
 * fields of `TransportStats` are gauges, read when `stats()` is called.
 */
export type Counters = {
  -readonly [K in Exclude<
    keyof TransportStats,
    'queuedBytes' | 'refusals' | 'clients' | 'clientConnections' | 'certificates' | 'plain' | 'callers'
  >]: number;
} & { readonly refusals: Partial<Record<HandshakeRefusal, number>> };

export function newCounters(): Counters {
  return {
    messagesSent: 0,
    messagesReceived: 0,
    droppedUnknownPeer: 0,
    droppedQueueFull: 0,
    droppedDisconnected: 0,
    bytesSent: 0,
    bytesReceived: 0,
    badFrames: 0,
    refusedHandshakes: 0,
    refusals: {},
  };
}

export function countRefusal(counters: Counters, reason: HandshakeRefusal): void {
  counters.refusedHandshakes += 1;
  counters.refusals[reason] = (counters.refusals[reason] ?? 0) + 1;
}
