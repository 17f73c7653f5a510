import type { Clock } from '../platform/clock.ts';
import { nodeClock } from '../platform/node-clock.ts';
import { nodeRandom } from '../platform/node-random.ts';
import type { Random } from '../platform/random.ts';
import { formatValue, isOptions, platformKey, unknownOptions } from '../raft/option-validation.ts';
import { type Address, parseAddress } from './address.ts';
import { TransportFailed } from './errors.ts';
import { defaultFrameBytesMax } from './frame.ts';
import type { Net } from './tcp/open-socket.ts';
import { TlsLinks } from './tcp/tls/tls.ts';
import { certificatesOf, type TlsOptions } from './tcp/tls/tls-options.ts';

export interface TcpTransportOptions {
  /** The `host:port` to listen on. Port 0 lets the operating system choose. */
  readonly listen: string;
  /**
   * The address that peers should connect to, if it differs from `listen`. A port of 0 is replaced by the
   * port on which the endpoint actually listens.
   */
  readonly advertise?: string | undefined;
  /**
   * The maximum number of bytes queued for one peer. Beyond it, new messages are dropped, except that a queue
   * that is at most half full accepts a message of any size. Default 16 MiB.
   */
  readonly queueBytesMax?: number | undefined;
  /** The size in bytes of the largest message that can be sent or received. Default 64 MiB. */
  readonly frameBytesMax?: number | undefined;
  /**
   * The maximum number of connections from clients. The clients of one process share a connection for up to
   * 1,024 groups. Further connections are refused, and their clients retry. Default 896.
   */
  readonly clientConnectionsMax?: number | undefined;
  /** The time limit in milliseconds for establishing a connection, including the handshake. Default 5000. */
  readonly handshakeTimeoutMs?: number | undefined;
  /**
   * The interval in milliseconds between keep-alive pings on a connection that is in use. The connection is
   * closed after three unanswered pings. Default 2000.
   */
  readonly keepAliveMs?: number | undefined;
  /**
   * The delay between connection attempts grows from `fromMs` (default 50) to `toMs` (default 2000), with
   * jitter. Use the same values on all replicas: before it bootstraps, a node waits long enough for the
   * members of an existing cluster to reconnect to it, and it derives that wait from its own `toMs`.
   */
  readonly reconnect?:
    | { readonly fromMs?: number | undefined; readonly toMs?: number | undefined }
    | undefined;
  /**
   * Encrypts all connections with mutual TLS, and accepts only peers with a certificate of the cluster. A
   * function is called for each connection and once a minute, so it can reload certificates from their files. By default
   * connections are not encrypted, which is safe only if every host on the network is trusted.
   */
  readonly tls?: TlsOptions | (() => TlsOptions) | undefined;
  /** Replaces the clock and the random number generator. Defaults to those of the system. */
  readonly platform?:
    | { readonly clock?: Clock | undefined; readonly random?: Random | undefined }
    | undefined;
  /** @deprecated Use `platform`, which takes precedence. */
  readonly doors?: { readonly clock?: Clock | undefined; readonly random?: Random | undefined } | undefined;
}

/** The validated options, with defaults filled in. */
export interface TcpSettings {
  readonly listen: Address;
  readonly advertise: Address | null;
  readonly queueBytesMax: number;
  readonly frameBytesMax: number;
  readonly clientConnectionsMax: number;
  readonly handshakeTimeoutMs: number;
  readonly keepAliveMs: number;
  readonly reconnectFromMs: number;
  readonly reconnectToMs: number;
  /** Null if connections are not encrypted. */
  readonly tls: TlsLinks | null;
  readonly clock: Clock;
  readonly random: Random;
  /** Default: `node:net`. */
  readonly net?: Net;
}

/** @throws TransportFailed if the options are invalid. The message lists every problem. */
export function tcpSettings(options: TcpTransportOptions): TcpSettings {
  if (!isOptions(options)) throw invalid([`expected an object of options, found ${formatValue(options)}`]);
  const problems = unknownOptions(options, Object.keys(KNOWN_OPTIONS));
  for (const [name, known] of [
    ['reconnect', ['fromMs', 'toMs']],
    [platformKey(options), ['clock', 'random']],
  ] as const) {
    const given: unknown = options[name];
    if (given === undefined) continue;
    if (isOptions(given)) problems.push(...unknownOptions(given, known, `${name}.`));
    else problems.push(`${name}: expected an object, got ${formatValue(given)}`);
  }
  const address = (name: string, text: unknown): Address => {
    const parsed = typeof text === 'string' ? parseAddress(text) : `${formatValue(text)} is not a string`;
    if (typeof parsed !== 'string') return parsed;
    problems.push(`${name}: ${parsed}`);
    return { host: '', port: 0 };
  };
  const positive = (name: string, value: number | undefined, fallback: number, max: number): number => {
    if (value === undefined) return fallback;
    if (Number.isSafeInteger(value) && value >= 1 && value <= max) return value;
    problems.push(`${name}: expected an integer from 1 to ${max}, got ${formatValue(value)}`);
    return fallback;
  };
  const settings: Omit<TcpSettings, 'tls'> = {
    listen: address('listen', options.listen),
    advertise: options.advertise === undefined ? null : address('advertise', options.advertise),
    queueBytesMax: positive(
      'queueBytesMax',
      options.queueBytesMax,
      16 * 1024 * 1024,
      Number.MAX_SAFE_INTEGER,
    ),
    frameBytesMax: positive('frameBytesMax', options.frameBytesMax, defaultFrameBytesMax, 2 ** 31 - 1),
    clientConnectionsMax: positive('clientConnectionsMax', options.clientConnectionsMax, 896, 2 ** 30),
    handshakeTimeoutMs: positive('handshakeTimeoutMs', options.handshakeTimeoutMs, 5000, DAY_MS),
    keepAliveMs: positive('keepAliveMs', options.keepAliveMs, 2000, DAY_MS),
    reconnectFromMs: positive('reconnect.fromMs', options.reconnect?.fromMs, 50, DAY_MS),
    reconnectToMs: positive('reconnect.toMs', options.reconnect?.toMs, 2000, DAY_MS),
    clock: options[platformKey(options)]?.clock ?? nodeClock(),
    random: options[platformKey(options)]?.random ?? nodeRandom(),
  };
  if (settings.reconnectToMs < settings.reconnectFromMs) {
    problems.push(
      `reconnect: toMs (${settings.reconnectToMs}) is less than fromMs (${settings.reconnectFromMs})`,
    );
  }
  const certificates = certificatesOf(options.tls, problems);
  if (problems.length > 0) throw invalid(problems);
  return { ...settings, tls: certificates === null ? null : new TlsLinks(certificates, settings) };
}

/**
 * The names of all `tcpTransport` options, used to detect unknown ones. The `Record` type makes it a compile
 * error to leave an option out.
 */
const KNOWN_OPTIONS: Readonly<Record<keyof TcpTransportOptions, true>> = {
  listen: true,
  advertise: true,
  queueBytesMax: true,
  frameBytesMax: true,
  clientConnectionsMax: true,
  handshakeTimeoutMs: true,
  keepAliveMs: true,
  reconnect: true,
  tls: true,
  platform: true,
  doors: true,
};

function invalid(problems: readonly string[]): TransportFailed {
  return new TransportFailed(
    `invalid options for tcpTransport:\n${problems.map((m) => `  - ${m}`).join('\n')}`,
    { reason: 'wrong-options' },
  );
}

const DAY_MS = 24 * 60 * 60 * 1000;
