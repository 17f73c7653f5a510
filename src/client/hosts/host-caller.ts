import { KontikiError } from '../../common/errors.ts';
import type { CopyStatus, HostOperations } from '../../common/placement.ts';
import { members } from '../../raft/membership/configuration.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';
import { type AdminServers, keyOf, type OperationRequest, resultOf } from '../admin/admin-servers.ts';
import { CallScope } from '../admin/call-scope.ts';
import { type HostAnswer, type Layout, layoutOf } from './layout.ts';

/** Makes the calls of one operation on hosts. Each call has its own timeout, and all end with the operation. */
export class HostCaller {
  readonly #servers: AdminServers;
  readonly #scope: CallScope;
  /** The hosts that answered the last survey. One that has been emptied since is in no configuration any more. */
  #answered: readonly DialledReplica[] = [];

  constructor(servers: AdminServers, scope: CallScope) {
    this.#servers = servers;
    this.#scope = scope;
  }

  /** Makes a single attempt. A `null` from the host means that open-ended work has begun, and lifts the timeout. */
  async call<Result>(
    { id, address }: DialledReplica,
    request: OperationRequest,
    onData: (value: unknown) => void = () => {},
  ): Promise<Result> {
    if (this.#scope.failure !== null) throw this.#scope.failure;
    const { clock, requestTimeoutMs } = this.#servers.settings;
    const scope = new CallScope(clock, { timeoutMs: requestTimeoutMs });
    const stopWatching = this.#scope.onEnd(() => scope.end(this.#scope.failure ?? undefined));
    try {
      const values = this.#servers.start({ id, address }, request, scope).read();
      return await resultOf<Result>(values, (value) =>
        value === null ? scope.liftTimeout() : onData(value),
      );
    } finally {
      stopWatching();
      scope.end();
    }
  }

  /**
   * Asks the endpoints for their groups, and then the members of those groups.
   *
   * @throws the error of one of the hosts if none answers, because an empty layout would look like a finished one.
   */
  async survey(): Promise<Layout> {
    const endpoints = this.#servers.settings.members;
    const answers = new Map<string, HostAnswer>();
    const errors = new Map<string, { readonly host: DialledReplica; readonly error: KontikiError }>();
    const asked = new Set<string>();
    let listed: DialledReplica[] = [];
    for (let next = distinct([...endpoints, ...this.#answered]); next.length > 0;) {
      const asking = next.map(async (host) => {
        asked.add(keyOf(host));
        try {
          const answer = await this.#ask(host);
          answers.set(answer.id, answer);
        } catch (error) {
          if (!(error instanceof KontikiError)) throw error;
          errors.set(keyOf(host), { host, error });
        }
      });
      await Promise.all(asking);
      if (this.#scope.failure !== null) throw this.#scope.failure;
      listed = distinct(layoutOf([...answers.values()]).groups.flatMap((one) => members(one.configuration)));
      next = listed.filter((host) => !answers.has(host.id) && !asked.has(keyOf(host)));
    }
    const [first] = errors.values();
    if (answers.size === 0 && first !== undefined) throw first.error;
    this.#answered = [...answers.values()].map(({ id, address }) => ({ id, address }));
    // A host may have failed at one address and answered at another, or be known both with and without its id.
    const addresses = new Set(this.#answered.map(({ address }) => address));
    for (const { id, address } of [...listed, ...endpoints]) {
      const error = errors.get(keyOf({ id, address }))?.error;
      if (error === undefined || (id === '' ? addresses.has(address) : answers.has(id))) continue;
      addresses.add(address);
      const { code, message } = error;
      answers.set(id || address, {
        id,
        address,
        error: { code, message },
        acceptsGroups: false,
        marks: { stops: [], isRetiring: false },
        copies: [],
      });
    }
    return layoutOf([...answers.values()]);
  }

  async #ask(host: DialledReplica): Promise<HostAnswer> {
    const copies: CopyStatus[] = [];
    const request = { operation: 'hosts.list', group: this.#servers.settings.group };
    const report = await this.call<HostOperations['hosts.list']['result']>(host, request, (page) =>
      copies.push(...(page as CopyStatus[])),
    );
    return { ...report, address: host.address, error: null, copies };
  }
}

function distinct(hosts: readonly DialledReplica[]): DialledReplica[] {
  return [...new Map(hosts.map((host) => [keyOf(host), host])).values()];
}
