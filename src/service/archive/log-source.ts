import { type AdminServers, resultOf } from '../../client/admin/admin-servers.ts';
import { GroupCaller } from '../../client/admin/group-caller.ts';
import type { ArchiveReport, BatchEnd, LogEnd, LogMark } from '../../common/admin/archive-protocol.ts';
import type { CopyStatus } from '../../common/placement.ts';
import type { ClusterId, GroupId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';

interface BatchRequest {
  readonly report: ArchiveReport;
  readonly clusterId: ClusterId;
  readonly after: LogEnd;
  readonly to: Index;
}

export type FetchedBatch = { readonly batch: Uint8Array; readonly end: LogEnd } | Exclude<BatchEnd, LogEnd>;

/**
 * Makes the calls of an archive. It stays with one member until a call fails there, and then goes on to the next. It is tied to no
 * cluster, so it follows a restore.
 */
export class LogSource {
  readonly #servers: AdminServers;
  #members: readonly DialledReplica[];
  #member: DialledReplica;

  constructor(servers: AdminServers) {
    this.#servers = servers;
    this.#members = servers.settings.members;
    this.#member = this.#members[0] as DialledReplica;
  }

  get memberCount(): number {
    return this.#members.length;
  }

  async mark(group: GroupId, report: ArchiveReport, signal: AbortSignal): Promise<LogMark> {
    const mark = await resultOf<LogMark>(this.#call('markLog', group, { report }, signal));
    const { members: seeds } = this.#servers.settings;
    const isNew = (member: DialledReplica): boolean =>
      !seeds.some(({ id, address }) => id === member.id || address === member.address);
    this.#members = [...seeds, ...mark.members.filter(isNew)];
    return mark;
  }

  /** Lists the groups of a service. A group has no cluster id until the member has bootstrapped or joined it. */
  async groups(signal: AbortSignal): Promise<CopyStatus[]> {
    const copies = new Map<GroupId, CopyStatus>();
    await resultOf(this.#call('hosts.list', 'default', {}, signal), (page) => {
      for (const copy of page as CopyStatus[]) copies.set(copy.group, copy);
    });
    return [...copies.values()];
  }

  /** The entries count as dropped only if no member that answers has them. */
  async read(group: GroupId, request: BatchRequest, signal: AbortSignal): Promise<FetchedBatch> {
    for (let asked = 0; asked < this.#members.length; asked += 1) {
      const pieces: Uint8Array[] = [];
      const values = this.#call('readLog', group, request, signal);
      const end = await resultOf<BatchEnd>(values, (piece) => pieces.push(piece as Uint8Array)).catch(
        (error) => {
          // A member that cannot answer must not hide that the one before it lacks the entries.
          if (asked === 0 || signal.aborted) throw error;
          return null;
        },
      );
      if (end === 'dropped') this.useNextMember();
      else if (end !== null) return end === 'replaced' ? end : { batch: Buffer.concat(pieces), end };
    }
    return 'dropped';
  }

  backup(group: GroupId, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    return this.#call('backup', group, {}, signal) as AsyncGenerator<Uint8Array>;
  }

  useNextMember(after = this.#member): void {
    if (after !== this.#member) return;
    const at = this.#members.findIndex(({ id, address }) => id === after.id && address === after.address);
    this.#member = this.#members[(at + 1) % this.#members.length] as DialledReplica;
  }

  async *#call(
    operation: string,
    group: GroupId,
    given: object,
    signal: AbortSignal,
  ): AsyncGenerator<unknown> {
    let called: DialledReplica | null = null;
    const on = async (): Promise<DialledReplica> => {
      if (called !== null) this.useNextMember(called);
      called = this.#member;
      return called;
    };
    const caller = new GroupCaller(this.#servers, group, null);
    try {
      return yield* caller.call({ operation, on, changes: false, arguments: () => given }, { signal });
    } catch (error) {
      if (called !== null && !signal.aborted) this.useNextMember(called);
      throw error;
    }
  }
}
