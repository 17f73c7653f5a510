import { Resolver } from '../../../../src/platform/system/node-resolver.ts';
import type { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';

export interface NameServiceOptions {
  readonly process: SimulatedProcess;
  /** How long the lookup of a replica that is down takes to fail. */
  readonly timeoutMs: number;
  readonly isUp: (host: string) => boolean;
  /** Called if the name of a running replica is looked up while a slow lookup is in progress. */
  readonly onContended: () => void;
  /** Called if a lookup has to wait for threads that the process should have kept free. */
  readonly onStarved: (message: string) => void;
}

interface Lookup {
  readonly host: string;
  readonly finish: (isFound: boolean) => void;
}

/** By default, libuv runs this many lookups at a time. */
const THREADS = 2;
const LOOKUP_US = 500;

/** Returns the production resolver for one process, on top of a simulated `dns.lookup`. */
export function simulatedResolver(options: NameServiceOptions): Resolver {
  const { process } = options;
  const pool = new LookupPool(options);
  return new Resolver({
    lookUp: (host) =>
      new Promise((resolve, reject) => {
        const failure = Object.assign(new Error(`getaddrinfo EAI_AGAIN ${host}`), { code: 'EAI_AGAIN' });
        // A simulated machine is addressed by its name.
        const finish = (isFound: boolean): void =>
          isFound ? resolve([{ address: host, family: 4 }]) : reject(failure);
        pool.submit({ host, finish });
      }),
    after: (delayMs, callback) => {
      let isCancelled = false;
      process.schedule(delayMs * 1000, `${process.name} resolver timer`, 'input', () => {
        if (!isCancelled) callback();
      });
      return () => {
        isCancelled = true;
      };
    },
  });
}

/**
 * The threads that run the lookups of one process. A lookup cannot be cancelled. As with the names of containers,
 * the name of a replica that is down is passed on to a name server that does not answer.
 */
class LookupPool {
  readonly #options: NameServiceOptions;
  readonly #running = new Set<Lookup>();
  readonly #waiting: Lookup[] = [];
  /** The names whose latest finished lookup timed out. */
  readonly #slow = new Set<string>();

  constructor(options: NameServiceOptions) {
    this.#options = options;
  }

  submit(lookup: Lookup): void {
    const { process, isUp, onContended, onStarved } = this.#options;
    const hosts = [...this.#running].map(({ host }) => host);
    if (isUp(lookup.host) && !hosts.every(isUp)) onContended();
    if (this.#running.size < THREADS) {
      this.#run(lookup);
      return;
    }
    this.#waiting.push(lookup);
    // Two names can become slow at once, and nothing can prevent that.
    const isAvoidable = new Set(hosts).size === 1 || hosts.every((host) => this.#slow.has(host));
    if (isAvoidable && isUp(lookup.host) && !hosts.some(isUp))
      onStarved(`${process.name} cannot look up ${lookup.host}, because it waits for ${hosts.join(' and ')}`);
  }

  #run(lookup: Lookup): void {
    const { process, timeoutMs, isUp } = this.#options;
    const { host } = lookup;
    const isFound = isUp(host);
    this.#running.add(lookup);
    process.schedule(
      isFound ? LOOKUP_US : timeoutMs * 1000,
      `${process.name} looks up ${host}`,
      'input',
      () => {
        this.#running.delete(lookup);
        if (isFound) this.#slow.delete(host);
        else this.#slow.add(host);
        const next = this.#waiting.shift();
        if (next !== undefined) this.#run(next);
        lookup.finish(isFound);
      },
    );
  }
}
