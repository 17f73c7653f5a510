import { type Client, type ClientOptions, connect } from '../../../../src/client/index.ts';
import type { GroupOptions } from '../../../../src/host/host-options.ts';
import { RaftHost } from '../../../../src/host/raft-host.ts';
import { RaftNode } from '../../../../src/node/raft-node.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { BootstrapMember } from '../../../../src/raft/message.ts';
import type { Storage } from '../../../../src/storage/contract.ts';
import { memoryStorage } from '../../../../src/storage/memory.ts';
import { type MemoryNetwork, memoryNetwork } from '../../../../src/transport/memory.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import { type KvCommand, type KvQuery, KvStateMachine } from '../../../worlds/workload/kv.ts';
import type { KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import type { Caller } from './caller.ts';

export type KvClient = Client<KvCommand, KvResult, KvQuery, KvResult>;
export type SideOptions = Partial<GroupOptions<KvCommand, KvResult, KvQuery, KvResult>> & {
  readonly group?: GroupId;
};

/**
 * A short-lived cluster on `memoryNetwork` and `memoryStorage`, beside the cluster under test. It runs in virtual
 * time, and no fault reaches it.
 */
export class SideCluster {
  readonly members: readonly BootstrapMember[];
  readonly #caller: Caller;
  readonly #network: MemoryNetwork;
  readonly #storages = new Map<NodeId, Storage>();
  readonly #running = new Map<NodeId, { close(): Promise<void> }>();

  constructor(caller: Caller, size: number) {
    this.#caller = caller;
    this.#network = memoryNetwork({ clock: caller.options.clock, latencyMs: caller.pick([1, 5]) });
    this.members = Array.from({ length: size }, (_, at) => ({ id: `s${at + 1}`, address: `side-${at + 1}` }));
  }

  get dial(): MemoryNetwork['dial'] {
    return this.#network.dial;
  }

  /** Starts a replica, by default with the correct bootstrap list, on a host or on its own. */
  async start(
    id: NodeId,
    { group = firstGroup, ...given }: SideOptions = {},
    isHosted = false,
  ): Promise<KvNode> {
    const { clock, random } = this.#caller.options;
    const storage = this.#storages.getOrInsertComputed(id, () => memoryStorage({ random }));
    const transport = this.#network.transport(this.members.find((one) => one.id === id)?.address ?? id);
    const shared = { id, storage, transport, platform: { clock, random } };
    const options = {
      stateMachine: new KvStateMachine(),
      bootstrap: { members: this.members },
      serveClients: true,
      raft: { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300, heartbeatIntervalMs: 50 },
      ...given,
    };
    const host = isHosted ? await RaftHost.open(shared) : null;
    const node = await (host?.open(group, options) ?? RaftNode.open({ ...options, ...shared, group }));
    this.#running.set(id, host ?? node);
    return node;
  }

  async stop(id: NodeId, { wipes }: { readonly wipes: boolean }): Promise<void> {
    await this.#running.get(id)?.close();
    this.#running.delete(id);
    if (wipes) this.#storages.delete(id);
  }

  async destroy(): Promise<void> {
    await Promise.all(this.members.map(({ id }) => this.stop(id, { wipes: true })));
  }

  connect(options: Partial<ClientOptions<KvCommand, KvResult, KvQuery, KvResult>>): KvClient {
    const { clock, random } = this.#caller.options;
    return connect({
      members: this.members,
      platform: { clock, random, dial: this.#network.dial },
      ...options,
    });
  }
}
