import { AsyncResource } from 'node:async_hooks';
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import type { LookupFunction } from 'node:net';

/** The host name resolution of one connection. */
export interface Resolution {
  /** The `lookup` option for `net.connect` and `tls.connect`. They do not call it for an IP address. */
  readonly lookup: LookupFunction;
  /** Describes what is wrong with the lookup, or returns null if it gave current addresses or an error. */
  problem(): string | null;
  /** Must be called when the socket has closed. */
  release(): void;
}

/** The system calls of a `Resolver`, which the simulator replaces. */
export interface ResolverSystem {
  lookUp(host: string, options: Name['options']): Promise<Addresses>;
  /** Starts a timer that does not keep the process alive, and returns a function that cancels it. */
  after(delayMs: number, callback: () => void): () => void;
}

/**
 * Resolves host names so that a slow name delays no other. `dns.lookup` cannot be cancelled, and by default
 * libuv runs only two lookups at a time in the whole process. Three rules keep one of the two free:
 *
 * - A name has at most one lookup in flight, which all of its connections share.
 * - Names whose previous lookup was slow take turns.
 * - If a lookup is slow or fails temporarily, connections use the last known addresses. That is safe because
 *   the handshake verifies who answers.
 *
 * Every connection starts or joins a lookup, so a changed address is used as soon as the name server gives it.
 */
export class Resolver {
  readonly #names = new Map<string, Name>();
  /** The names without a connection, least recently used first, with the functions that cancel their removal. */
  readonly #unused = new Map<Name, () => void>();
  /** The slow names that wait for their turn, oldest first. */
  readonly #queue = new Set<Name>();
  /** The number of lookups in flight for slow names. */
  #slowLookups = 0;
  readonly #system: ResolverSystem;

  constructor(system: ResolverSystem = { lookUp, after }) {
    this.#system = system;
  }

  /** The number of names in memory. */
  get size(): number {
    return this.#names.size;
  }

  resolution(): Resolution {
    let name: Name | null = null;
    let problem: string | null = null;
    let waiter: Waiter = () => {};
    return {
      lookup: (host, options, callback) => {
        name = this.#acquire(host.toLowerCase(), options);
        problem = `the DNS lookup of ${host} has not finished`;
        // The shared lookup completes in the async context of the connection that started it.
        waiter = AsyncResource.bind((addresses: Addresses | NodeJS.ErrnoException, staleBecause?: string) => {
          problem =
            staleBecause === undefined
              ? null
              : `the DNS lookup of ${host} ${staleBecause}, so its last known address was tried`;
          if (isFailure(addresses)) callback(addresses, []);
          else if (options.all === true) callback(null, [...addresses]);
          else callback(null, addresses[0].address, addresses[0].family);
        });
        this.#resolve(name, waiter);
      },
      problem: () => problem,
      release: () => {
        if (name !== null) this.#release(name, waiter);
        name = null;
      },
    };
  }

  #acquire(host: string, options: LookupOptions): Name {
    const name: Name = this.#names.get(host) ?? {
      host,
      options: { ...options, all: true },
      addresses: null,
      waiters: new Set(),
      connections: 0,
      isInFlight: false,
      isSlow: false,
    };
    this.#names.set(host, name);
    name.connections += 1;
    this.#cancelExpiry(name);
    return name;
  }

  #release(name: Name, waiter: Waiter): void {
    name.waiters.delete(waiter);
    name.connections -= 1;
    this.#expireIfUnused(name);
  }

  #expireIfUnused(name: Name): void {
    if (name.connections > 0 || name.isInFlight) return;
    this.#unused.set(
      name,
      this.#system.after(UNUSED_FOR_MS, () => this.#remove(name)),
    );
    const [oldest] = this.#unused.size > UNUSED_NAMES_MAX ? this.#unused.keys() : [];
    if (oldest !== undefined) this.#remove(oldest);
  }

  #cancelExpiry(name: Name): void {
    this.#unused.get(name)?.();
    this.#unused.delete(name);
  }

  #remove(name: Name): void {
    this.#cancelExpiry(name);
    this.#queue.delete(name);
    this.#names.delete(name.host);
  }

  #resolve(name: Name, waiter: Waiter): void {
    name.waiters.add(waiter);
    if (!name.isInFlight) {
      if (name.isSlow) this.#queue.add(name);
      else this.#start(name);
    }
    this.#startNextSlow();
    if (name.isSlow && name.addresses !== null) this.#useLastKnownLater(name, waiter);
  }

  /** Gives a name that was slow the usual time to answer, because its name server may have recovered. */
  #useLastKnownLater(name: Name, waiter: Waiter): void {
    this.#system.after(SLOW_AFTER_MS, () => {
      if (name.addresses !== null && name.waiters.delete(waiter)) waiter(name.addresses, UNFINISHED);
    });
  }

  /**
   * A lookup keeps the process alive, so none starts unless some queued name has a connection. The oldest name
   * goes first even if it has none, because a connection that is refused at once rarely exists when its turn
   * comes.
   */
  #startNextSlow(): void {
    if (this.#slowLookups > 0) return;
    const queued = [...this.#queue];
    if (queued[0] !== undefined && queued.some(({ connections }) => connections > 0)) this.#start(queued[0]);
  }

  #start(name: Name): void {
    this.#queue.delete(name);
    this.#cancelExpiry(name);
    name.isInFlight = true;
    if (name.isSlow) this.#slowLookups += 1;
    let isOverdue = false;
    const cancelTimer = this.#system.after(SLOW_AFTER_MS, () => {
      isOverdue = true;
      if (!name.isSlow) this.#slowLookups += 1;
      name.isSlow = true;
      if (name.addresses !== null) answer(name, name.addresses, UNFINISHED);
    });
    const finish = (result: Addresses | NodeJS.ErrnoException): void => {
      cancelTimer();
      if (name.isSlow) this.#slowLookups -= 1;
      name.isSlow = isOverdue;
      name.isInFlight = false;
      if (!isFailure(result)) name.addresses = result;
      // Some systems also report an unresponsive name server as ENOTFOUND, but only after a long wait.
      else if (result.code === 'ENOTFOUND' && !isOverdue) name.addresses = null;
      this.#expireIfUnused(name);
      this.#startNextSlow();
      if (isFailure(result) && name.addresses !== null) {
        answer(name, name.addresses, `failed (${result.code ?? result.message})`);
      } else answer(name, result);
    };
    this.#system.lookUp(name.host, name.options).then(finish, finish);
  }
}

/** The resolver of this process. There is only one, because there is only one libuv thread pool. */
export const nodeResolver: Resolver = new Resolver();

type Addresses = readonly [LookupAddress, ...LookupAddress[]];
type Waiter = (addresses: Addresses | NodeJS.ErrnoException, staleBecause?: string) => void;

interface Name {
  readonly host: string;
  readonly options: LookupOptions & { readonly all: true };
  /** The result of the last successful lookup, with all address families in the system's order. */
  addresses: Addresses | null;
  /** The connections that have not been given addresses yet. */
  readonly waiters: Set<Waiter>;
  /** The number of sockets to this name that have not closed. */
  connections: number;
  isInFlight: boolean;
  /** Whether the last lookup took, or the one in flight has already taken, `SLOW_AFTER_MS` or longer. */
  isSlow: boolean;
}

/** Does not use `instanceof`, which fails for Node's errors inside a `vm` context such as Jest's. */
const isFailure = (result: Addresses | NodeJS.ErrnoException): result is NodeJS.ErrnoException =>
  !Array.isArray(result);

function answer(name: Name, addresses: Addresses | NodeJS.ErrnoException, staleBecause?: string): void {
  const waiters = [...name.waiters];
  name.waiters.clear();
  for (const waiter of waiters) waiter(addresses, staleBecause);
}

/** Calls `dns.lookup` through the module object, as `net.connect` does, so that a replacement applies. */
function lookUp(host: string, options: Name['options']): Promise<Addresses> {
  return new Promise((resolve, reject) => {
    dns.lookup(host, options, (error, addresses) => {
      const [first, ...others] = error ? [] : addresses;
      if (first === undefined) reject(error ?? new Error(`${host} has no address`));
      else resolve([first, ...others]);
    });
  });
}

function after(delayMs: number, callback: () => void): () => void {
  const timer = setTimeout(callback, delayMs).unref();
  return () => clearTimeout(timer);
}

const UNFINISHED = 'has not finished';
const SLOW_AFTER_MS = 250;
/** How long a name is remembered after its last connection or lookup has ended. */
const UNUSED_FOR_MS = 10 * 60_000;
const UNUSED_NAMES_MAX = 256;
