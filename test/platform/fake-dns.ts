import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { isIP } from 'node:net';
import { onTestFinished, vi } from 'vitest';

/** The addresses of a name, an error code, or `'hang'` for a lookup that ends only with `finish`. */
type DnsRecord = readonly string[] | 'hang' | 'ENOTFOUND' | 'EAI_AGAIN';

/** Replaces `dns.lookup` for one test. Like libuv, it runs two lookups at a time and queues the others. */
export class FakeDns {
  readonly records = new Map<string, DnsRecord>();
  /** The lookups that have not ended, oldest first. The first two are running. */
  readonly #pending: { readonly host: string; end(record: DnsRecord): void }[] = [];

  constructor() {
    const lookup = (host: string, options: LookupOptions, callback: (...result: unknown[]) => void): void => {
      const end = (record: DnsRecord): void => {
        if (typeof record === 'string') {
          callback(Object.assign(new Error(`getaddrinfo ${record} ${host}`), { code: record }));
          return;
        }
        const all: LookupAddress[] = record.map((address) => ({ address, family: isIP(address) }));
        if (options.all === true) callback(null, all);
        else callback(null, all[0]?.address, all[0]?.family);
      };
      // `server.listen` also passes IP addresses to `dns.lookup`, which answers them without the thread pool.
      if (isIP(host) !== 0) queueMicrotask(() => end([host]));
      else {
        this.#pending.push({ host, end });
        queueMicrotask(() => this.#run());
      }
    };
    const spy = vi
      .spyOn(dns, 'lookup')
      .mockImplementation(((...args: Parameters<typeof lookup>) =>
        typeof args[1] === 'function' ? lookup(args[0], {}, args[1]) : lookup(...args)) as never);
    onTestFinished(async () => {
      this.records.clear();
      while (this.#pending.length > 0) {
        this.#run();
        await new Promise((resolve) => process.nextTick(resolve));
      }
      spy.mockRestore();
    });
  }

  get pending(): string[] {
    return this.#pending.map(({ host }) => host);
  }

  /** Ends the oldest lookup of `host`. */
  finish(host: string, record: DnsRecord): void {
    this.#pending.splice(this.pending.indexOf(host), 1)[0]?.end(record);
    this.#run();
  }

  #run(): void {
    const host = this.pending.slice(0, 2).find((one) => this.records.get(one) !== 'hang');
    if (host !== undefined) this.finish(host, this.records.get(host) ?? 'ENOTFOUND');
  }
}
