/** The settings of a simulated run that uses the production TCP transport. */
export interface TcpSpec {
  /** How many bytes can be sent on a connection before the receiving process must read some. */
  readonly bufferBytes: number;
  /** The probability, in thousandths, that a connection is reset when data arrives on it. */
  readonly resetsPerMille: number;
  /** The share of client processes, in thousandths, that speak protocol version 1001. */
  readonly oldClientsPerMille: number;
  readonly stalledClients: number;
  /** How long the lookup of a replica that is down takes. If absent, host names are not looked up. */
  readonly dnsTimeoutMs?: number;
  /** The options of each replica's `tcpTransport`. */
  readonly transport: {
    readonly frameBytesMax: number;
    readonly queueBytesMax: number;
    readonly clientConnectionsMax: number;
    readonly handshakeTimeoutMs: number;
    readonly keepAliveMs: number;
    readonly reconnect: { readonly fromMs: number; readonly toMs: number };
  };
}
