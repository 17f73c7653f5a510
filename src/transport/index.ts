/**
 * The transports that connect replicas, and the contract for implementing a custom one.
 *
 * @module kontiki/transport
 */

export {
  addressingConformance,
  type ConformanceFixture,
  type ConformanceHooks,
  transportConformance,
} from './conformance.ts';
export type {
  CallerStatus,
  CertificateProblem,
  CertificateStatus,
  FoundBy,
  HandshakeRefusal,
  LocalEndpoint,
  Peer,
  Transport,
  TransportEvent,
  TransportIdentity,
  TransportStats,
} from './contract.ts';
export { MalformedFrame, TransportFailed } from './errors.ts';
export { type MemoryLink, type MemoryNetwork, type MemoryNetworkOptions, memoryNetwork } from './memory.ts';
export type { TlsOptions } from './tcp/tls/tls-options.ts';
export { type TcpTransport, tcpTransport } from './tcp/transport.ts';
export type { TcpTransportOptions } from './tcp-settings.ts';
export { decodeEnvelope, encodeEnvelope, protocolVersion } from './wire.ts';
