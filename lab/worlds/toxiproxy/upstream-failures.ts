import { emitWarning } from 'node:process';

/** Receives a sentence about a connection that a proxy has dropped, or about a toxic that was ignored. */
export type Report = (message: string) => void;

/** A client that reconnects in a loop must not flood the output. */
const REPORT_EVERY_MS = 10_000;

const reportKey = Symbol('report');

/** Returns an internal option of `Toxiproxy.start`, to be spread into the others, that replaces the process warnings. */
export function reportingTo(report: Report): object {
  return { [reportKey]: report };
}

export function reportOf(options: object): Report {
  const warn: Report = (message) => emitWarning(message, { code: 'KONTIKI_UPSTREAM_UNREACHABLE' });
  return Reflect.get(options, reportKey) ?? warn;
}

/** Reports why one proxy cannot reach its upstream. Its client only sees a closed connection, as with a toxic. */
export class UpstreamFailures {
  readonly #proxy: string;
  readonly #report: Report;
  #last: { readonly upstream: string; readonly atMs: number } | null = null;

  constructor(proxy: string, report: Report) {
    this.#proxy = proxy;
    this.#report = report;
  }

  /** @param error - The error of parsing the address, or of connecting to it. */
  add(upstream: string, error: NodeJS.ErrnoException): void {
    const atMs = performance.now();
    if (this.#last?.upstream === upstream && atMs - this.#last.atMs < REPORT_EVERY_MS) return;
    this.#last = { upstream, atMs };
    const [proxy, address] = [JSON.stringify(this.#proxy), JSON.stringify(upstream)];
    this.#report(
      `the proxy ${proxy} dropped a connection, because its upstream ${address} ${causeOf(upstream, error)}`,
    );
  }
}

function causeOf(upstream: string, { code }: NodeJS.ErrnoException): string {
  if (upstream.includes('://')) return 'is a URL. Write it as host:port';
  if (code === undefined) return 'is not an address. Write it as host:port';
  return `cannot be reached (${code}). Check the address, and that its server is running`;
}
