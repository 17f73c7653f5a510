import { expect, it } from 'vitest';
import { eventually } from '../node/nodes.ts';
import { current, type Library, release0_1_0_2 } from './libraries.ts';
import { type BankClient, MixedCluster, type Shape } from './mixed-cluster.ts';

// Replicas, hosts and clients of 0.1.0-2 work with current ones (docs/promises.md).

const nodes: Shape = { groups: ['default'], tls: false };
const hosts: Shape = { groups: ['default', 'orders'], tls: true };

/** A client with an account of its own, whose balance shows that each command was applied exactly once. */
class Customer {
  balance = 0;
  readonly account: string;
  readonly group: string;
  readonly #kontiki: Library;
  readonly #client: BankClient;

  constructor(cluster: MixedCluster, kontiki: Library, group: string) {
    this.account = kontiki.name;
    this.group = group;
    this.#kontiki = kontiki;
    this.#client = cluster.connect(kontiki, group);
  }

  async deposit(): Promise<void> {
    expect(await this.#client.propose({ account: this.account, amount: 1 })).toBe(this.balance + 1);
    this.balance += 1;
  }

  /** Deposits until `step` has finished. */
  async depositDuring(step: Promise<unknown>): Promise<void> {
    let isDone = false;
    const finish = (): void => {
      isDone = true;
    };
    step.then(finish, finish);
    while (!isDone) await this.deposit();
  }

  /** Causes each kind of answer: results, a refusal, reads at every level, and a failed read. */
  async tryEverything(): Promise<void> {
    const [client, account] = [this.#client, this.account];
    await this.deposit();
    await expect(client.propose({ account, amount: -this.balance - 7 })).rejects.toMatchObject({
      constructor: this.#kontiki.CommandRefused,
      details: { missing: 7 },
    });
    for (const consistency of ['linearizable', 'lease'] as const)
      expect(await client.read(account, { consistency })).toBe(this.balance);
    expect(await client.read(account, { consistency: 'local' })).toBeLessThanOrEqual(this.balance);
    expect(await client.read('x'.repeat(1_000_000))).toBe(0);
    await expect(client.read('')).rejects.toMatchObject({
      constructor: this.#kontiki.ReadFailed,
      message: expect.stringContaining('the account has no name'),
    });
  }
}

it.for([
  { what: 'single nodes', shape: nodes },
  { what: 'hosts with TLS', shape: hosts },
])(
  '$what are upgraded and downgraded one at a time, while clients of both versions write',
  async ({ shape }, context) => {
    const earlier = await release0_1_0_2(context);
    const cluster = await MixedCluster.create(shape);
    await Promise.all(cluster.ids.map((id) => cluster.start(id, earlier)));
    const customers = shape.groups.flatMap((group) =>
      [earlier, current].map((kontiki) => new Customer(cluster, kontiki, group)),
    );
    const tryEverything = () => Promise.all(customers.map((customer) => customer.tryEverything()));
    const underLoad = (step: Promise<unknown>) =>
      Promise.all([step, ...customers.map((customer) => customer.depositDuring(step))]);

    /** Restarts `id` so far behind that it needs a snapshot from `leader`, and then lets it lead. */
    const restart = async (id: string, kontiki: Library, leader: string): Promise<void> => {
      await underLoad(cluster.stop(id));
      await cluster.lead(leader);
      for (let round = 0; round < 3; round += 1) await tryEverything();
      for (const group of shape.groups) await cluster.node(leader, group).snapshot();
      await underLoad(cluster.start(id, kontiki));
      for (const group of shape.groups) {
        const node = cluster.node(id, group);
        await eventually(() => node.metrics().raft_snapshots_installed_total || undefined);
        await node.propose({ account: 'forwarded', amount: 1 });
      }
      await underLoad(cluster.lead(id));
      await tryEverything();
    };

    await tryEverything();
    for (const kontiki of [current, earlier]) {
      await restart('n1', kontiki, 'n2');
      await restart('n2', kontiki, 'n3');
      await restart('n3', kontiki, 'n1');
    }
    for (const { group, account, balance } of customers) {
      for (const id of cluster.ids) expect(await cluster.node(id, group).read(account)).toBe(balance);
      expect(await cluster.node('n1', group).read('forwarded')).toBe(6);
    }
    expect(cluster.problems).toEqual([]);
  },
);

it.for(['0.1.0-2', 'current'] as const)(
  'a host of the %s version bootstraps groups with two of the other, and the groups go idle and wake',
  async (name, context) => {
    const earlier = await release0_1_0_2(context);
    const [one, others] = name === '0.1.0-2' ? [earlier, current] : [current, earlier];
    const { groups } = hosts;
    const cluster = await MixedCluster.create({ groups, tls: false });
    await Promise.all(cluster.ids.map((id) => cluster.start(id, id === 'n1' ? one : others)));
    await cluster.lead('n1');
    const replicas = cluster.ids.flatMap((id) => groups.map((group) => cluster.node(id, group)));
    const terms = replicas.map((node) => node.status().term);

    // Without heartbeats, staleness grows beyond the election timeout. Only an idle group keeps its leader then.
    await eventually(() => replicas.every((node) => (node.status().stalenessMs ?? 0) > 1_500) || undefined);
    for (const group of groups)
      expect(await cluster.node('n2', group).propose({ account: 'ada', amount: 1 })).toBe(1);
    expect(replicas.map((node) => node.status().term)).toEqual(terms);
    expect(cluster.problems).toEqual([]);
  },
);
