import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';

/** One end of a simulated connection. */
export interface Wire {
  /** An `error` has the `code` that the operating system would give. */
  on<Value>(event: 'connect' | 'data' | 'end' | 'error', listener: (value: Value) => void): unknown;
  /** @param onSent - Called once the kernel has taken all the bytes. */
  write(bytes: Buffer, onSent: () => void): unknown;
  end(): unknown;
  pause(): unknown;
  resume(): unknown;
  destroy(): unknown;
  reset(): unknown;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface Connection {
  readonly wire: Wire;
  readonly local: Address;
  readonly remote: Address;
}

/** The place in the user's code from which an HTTP request came. */
export interface Origin {
  readonly frames: string;
  readonly stack: object;
}

/** Describes a connection that an agent of `node:http` opens. */
export interface HttpUse {
  readonly scheme: 'http' | 'https';
  /** Returns the origin of the request that has the connection now. */
  originOf(): Origin | undefined;
}

/** The network as one process sees it. */
export interface SocketRoute {
  /** The result of `os.hostname()`, or undefined for the real one. */
  readonly hostname: string | undefined;
  /** Returns null if nothing in the simulation can answer. */
  connect(to: Address, http: HttpUse | null): Connection | null;
  /** Returns null if the port is in use. Port 0 stands for any free one. */
  listen(port: number, accept: (connection: Connection) => void): { port: number; close(): void } | null;
  /** Returns an IPv4 address that `connect` takes in place of the name. */
  addressOf(host: string): string;
  /** Whether the address is a port of a simulated machine. */
  reaches(to: Address): boolean;
}

/** A thread that has sockets. */
export interface Owner {
  readonly thread: SimulatedThread;
  readonly route: SocketRoute;
}

/** On other threads, sockets are refused. */
export const socketRoutes = new WeakMap<SimulatedThread, SocketRoute>();

/** Returns the id of the machine with a name such as `w1` or `w1.test`, or null for any other host. */
export const machineNamed = (host: string): string | null =>
  /^([wn]\d+)(\.test)?$/i.exec(host)?.[1]?.toLowerCase() ?? null;
