import type { TcpSpec } from '../../../model/scenario/feature-specs.ts';
import {
  duration,
  durationRange,
  integer,
  percentage,
  section,
  size,
} from '../../../model/scenario/settings.ts';

export const tcp = section({
  buffer: size('256B')
    .prefault('64KiB')
    .describe('How much data the kernel buffers in each direction of a connection.'),
  resets: percentage()
    .prefault('0%')
    .describe('The probability that a connection is reset when data arrives on it.'),
  'stalled-clients': integer(0, 100)
    .default(0)
    .describe('The number of extra clients that send requests and then hang without reading the answers.'),
  'dns-timeout': duration({ positive: true })
    .optional()
    .describe(
      'Makes connections look up host names. The lookup of a replica that is down fails after this time.',
    ),
  'forgets-idle': duration({ positive: true })
    .optional()
    .describe('Adds a firewall that silently forgets a connection once it has been idle for this long.'),
  frame: size('65KiB').prefault('64MiB').describe("The transport's `frameBytesMax`."),
  queue: size('1KiB').prefault('16MiB').describe("The transport's `queueBytesMax`."),
  'client-connections': integer(1, 100_000).default(896).describe("The transport's `clientConnectionsMax`."),
  'handshake-timeout': duration({ positive: true })
    .prefault('5s')
    .describe("The transport's `handshakeTimeoutMs`."),
  'keep-alive': duration({ positive: true }).prefault('2s').describe("The transport's `keepAliveMs`."),
  reconnect: durationRange().prefault('50ms..2s').describe("The transport's `reconnect` backoff."),
})
  .transform(
    (given): TcpSpec => ({
      bufferBytes: given.buffer,
      resetsPerMille: given.resets,
      stalledClients: given['stalled-clients'],
      ...(given['dns-timeout'] === undefined ? {} : { dnsTimeoutMs: given['dns-timeout'] }),
      ...(given['forgets-idle'] === undefined ? {} : { forgetsIdleMs: given['forgets-idle'] }),
      transport: {
        frameBytesMax: given.frame,
        queueBytesMax: given.queue,
        clientConnectionsMax: given['client-connections'],
        handshakeTimeoutMs: given['handshake-timeout'],
        keepAliveMs: given['keep-alive'],
        reconnect: { fromMs: Math.max(1, given.reconnect.fromMs), toMs: Math.max(1, given.reconnect.toMs) },
      },
    }),
  )
  .optional()
  .describe(
    'Makes the simulator run the production TCP transport over simulated byte streams, instead of passing whole messages. `tcp: {}` selects the defaults. Lost data is then retransmitted, and `duplicate` has no effect.',
  );
