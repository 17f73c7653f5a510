import { Closed, InvalidOptions } from '../common/errors.ts';
import { isId } from '../common/option-checks.ts';
import type { Anything } from '../common/requests/read-options.ts';
import type { GroupId } from '../raft/identity.ts';
import { formatValue, isOptions } from '../raft/option-validation.ts';
import { Client } from './client.ts';
import { hashOf, ownerOf } from './key-hash.ts';
import { type ClientSettings, type ConnectOptions, clientSettings } from './options.ts';

/** The options of `connectRouter`: those of `connect`, with `groups` in place of `group`. */
export interface RouterOptions<Command, Result, Query, Answer>
  extends Omit<ConnectOptions<Command, Result, Query, Answer>, 'group'> {
  /**
   * The names of the groups over which the keys are spread, in any order. Every router must have the same names.
   * Adding, removing or renaming a group sends some keys to another group, and does not move their data.
   */
  readonly groups: readonly GroupId[];
}

/**
 * Creates a router, which maps each key to one of several groups and keeps a client for each group that is used.
 * `members` should list every host, because each group must have a replica on at least one of them.
 *
 * ```ts
 * await using router = connectRouter({ members, groups: ['orders-0', 'orders-1'] });
 * await router.clientFor(customer).propose(command);
 * ```
 *
 * @throws InvalidOptions listing every validation problem in the options.
 */
export function connectRouter<Command, Result = unknown, Query = Anything, Answer = unknown>(
  options: RouterOptions<Command, Result, Query, Answer>,
): Router<Command, Result, Query, Answer> {
  if (!isOptions(options))
    throw new InvalidOptions([`expected an object of options, found ${formatValue(options)}`]);
  const { groups, ...shared } = options;
  const problems = validateGroups(groups);
  if (options.group !== undefined) problems.push('group: a router takes `groups` instead');
  try {
    const settings = clientSettings<Command, Result, Query, Answer>(shared);
    if (problems.length === 0) return new Router(groups, settings);
  } catch (error) {
    if (!(error instanceof InvalidOptions)) throw error;
    problems.push(...error.problems);
  }
  throw new InvalidOptions(problems);
}

/** Routes keys to groups. Created by `connectRouter`. The type parameters are those of the groups' state machine. */
export class Router<Command, Result, Query, Answer> implements AsyncDisposable {
  /** The names of the groups, in the order in which they were given. */
  readonly groups: readonly GroupId[];
  readonly #groupHashes: readonly number[];
  readonly #settings: ClientSettings<Command, Result, Query, Answer>;
  readonly #clients = new Map<GroupId, Client<Command, Result, Query, Answer>>();
  #closing: Promise<void> | null = null;

  constructor(groups: readonly GroupId[], settings: ClientSettings<Command, Result, Query, Answer>) {
    this.groups = Object.freeze([...groups]);
    this.#groupHashes = groups.map(hashOf);
    this.#settings = settings;
  }

  /**
   * Returns the name of the key's group, without connecting. The result depends only on the key and the set of
   * group names, and is the same on every machine and in every release.
   *
   * @throws TypeError if the key is not a string.
   */
  groupOf(key: string): GroupId {
    if (typeof key !== 'string') throw new TypeError(`key: expected a string, found ${formatValue(key)}`);
    return this.groups[ownerOf(key, this.#groupHashes)] as GroupId;
  }

  /**
   * Returns the client of the key's group, like `clientOfGroup(groupOf(key))`.
   *
   * @throws TypeError if the key is not a string, or Closed if the router is closed.
   */
  clientFor(key: string): Client<Command, Result, Query, Answer> {
    return this.clientOfGroup(this.groupOf(key));
  }

  /**
   * Returns the client of a group, and creates it on first use. All callers get the same client, so do not close
   * it: close the router instead.
   *
   * @throws RangeError if the group is not in `groups`, or Closed if the router is closed.
   */
  clientOfGroup(group: GroupId): Client<Command, Result, Query, Answer> {
    if (this.#closing !== null) throw new Closed(null, 'client');
    let client = this.#clients.get(group);
    if (client === undefined) {
      if (!this.groups.includes(group))
        throw new RangeError(`${formatValue(group)} is not one of the router's groups`);
      client = new Client({ ...this.#settings, group });
      this.#clients.set(group, client);
    }
    return client;
  }

  /** Closes all clients at once, as `Client.close` describes. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= Promise.all([...this.#clients.values()].map((client) => client.close())).then(() =>
      this.#clients.clear(),
    );
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function validateGroups(groups: readonly GroupId[]): string[] {
  if (!Array.isArray(groups) || groups.length === 0)
    return [`groups: expected a list of at least one group name, found ${formatValue(groups)}`];
  const namesByHash = new Map<number, GroupId>();
  return [...groups].flatMap((group, at) => {
    const name = `groups[${at}]: ${formatValue(group)}`;
    if (!isId(group)) return [`${name} is not a valid id`];
    const other = namesByHash.get(hashOf(group));
    namesByHash.set(hashOf(group), group);
    if (other === undefined) return [];
    if (other === group) return [`${name} is listed twice`];
    return [
      `${name} has the same hash as ${formatValue(other)}, so one of them would get no keys; rename it`,
    ];
  });
}
