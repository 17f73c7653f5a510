import { AdminFailed } from '../../common/admin/errors.ts';
import { ARGUMENT_BYTES_MAX, adminValues } from '../../common/admin/protocol.ts';
import { InvalidOptions } from '../../common/errors.ts';
import type { ClusterId, GroupId } from '../../raft/identity.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';
import type { ClientSettings } from '../options.ts';
import { AdminLink, type Exchange } from './admin-link.ts';
import type { CallScope } from './call-scope.ts';

export type AdminSettings = Pick<
  ClientSettings<unknown, unknown, unknown, unknown>,
  'members' | 'group' | 'requestTimeoutMs' | 'reconnectFromMs' | 'reconnectToMs' | 'clock' | 'random' | 'dial'
> & { readonly clusterId?: ClusterId | undefined; readonly allowUnrelatedHosts?: boolean | undefined };

/** An operation in the server's table, and its arguments as plain data. */
export interface OperationRequest {
  readonly operation: string;
  readonly arguments?: object | undefined;
  readonly group: GroupId;
  /** The cluster that the group's replica must belong to. Default: any. */
  readonly clusterId?: ClusterId | null | undefined;
}

/** The connections of an admin client, which all its groups share. A server is dialled when a call needs it. */
export class AdminServers {
  readonly settings: AdminSettings;
  readonly #links = new Map<string, AdminLink>();

  constructor(settings: AdminSettings) {
    this.settings = settings;
  }

  /**
   * Starts one attempt on one server.
   *
   * @throws the scope's failure if it has ended, or InvalidOptions or ValueRefused if the arguments cannot be sent.
   */
  start(to: DialledReplica, request: OperationRequest, scope: CallScope): Exchange {
    if (scope.failure !== null) throw scope.failure;
    const { operation, group, clusterId = null } = request;
    const payload = adminValues.encode(request.arguments ?? {});
    if (payload.length > ARGUMENT_BYTES_MAX)
      throw new InvalidOptions([
        `the arguments have ${payload.length} bytes; the limit is ${ARGUMENT_BYTES_MAX}`,
      ]);
    const key = keyOf(to);
    const link = this.#links.get(key) ?? new AdminLink(to, this.settings, () => this.#links.delete(key));
    this.#links.set(key, link);
    return link.call({ operation, group, clusterId, timeoutMs: scope.replicaTimeoutMs, payload }, scope);
  }

  close(): void {
    for (const link of [...this.#links.values()]) link.close();
  }
}

export const keyOf = ({ id, address }: DialledReplica): string => `${id} ${address}`;

export const isUnreachable = (error: unknown): boolean =>
  error instanceof AdminFailed && error.reason === 'unreachable';

/** Reads a call to its end, and returns its result. */
export async function resultOf<Result>(
  values: AsyncGenerator<unknown, unknown>,
  onData: (value: unknown) => void = () => {},
): Promise<Result> {
  try {
    for (let next = await values.next(); ; next = await values.next()) {
      if (next.done) return next.value as Result;
      onData(next.value);
    }
  } finally {
    await values.return(undefined);
  }
}
