import { AdminServers, resultOf } from '../../src/client/admin/admin-servers.ts';
import { CallScope } from '../../src/client/admin/call-scope.ts';
import type { AdminOptions } from '../../src/client/index.ts';
import { clientSettings } from '../../src/client/options.ts';

/** Sends single admin calls to the first member, without the client's checks, discovery and retries. */
export class RawCalls implements Disposable {
  /** Every value that the server has sent before a result or an error. */
  readonly data: unknown[] = [];
  readonly #servers: AdminServers;

  constructor(options: AdminOptions) {
    this.#servers = new AdminServers(clientSettings(options));
  }

  call(operation: string, values: object = {}, group = 'default'): Promise<unknown> {
    const { clock, members } = this.#servers.settings;
    const scope = new CallScope(clock, { timeoutMs: 60_000 });
    const exchange = this.#servers.start(members[0] as never, { operation, group, arguments: values }, scope);
    return resultOf(exchange.read(), (value) => this.data.push(value)).finally(() => scope.end());
  }

  [Symbol.dispose](): void {
    this.#servers.close();
  }
}
