import { CommandRefused, type RaftHost, snapshotPolicy } from 'kontiki';
import { connectRouter } from 'kontiki/client';
import { type CoordinatorOptions, coordinate } from '../../examples/orders/coordinator.ts';
import {
  type NewOrder,
  type Order,
  type OrderCommand,
  type OrderQuery,
  Orders,
} from '../../examples/orders/orders.ts';
import { type Level, Stock, type StockCommand } from '../../examples/orders/stock.ts';
import type { SimulatedProcess } from '../../lab/worlds/world/simulated/engine/process.ts';
import { linksBetween } from '../support/cluster.ts';
import { clientProcess } from '../support/hosted-cluster.ts';
import { SimulatedHosts } from '../support/simulated-hosts.ts';
import { sleepOn } from '../support/waiting.ts';

/** The parts of the example, which a test can replace with ones that have a bug. */
export const correctParts = { Orders, Stock, coordinate };
export type Parts = typeof correctParts;

export const ORDER_GROUPS = ['orders-0', 'orders-1'];
export const STOCK_GROUPS = ['stock-0', 'stock-1'];
/** Only the first product sells out. */
export const SUPPLY = { raft: 6, paddle: 500, sail: 500 };
/** Longer than a run takes to finish its orders, so that they can all be checked. */
export const KEEP_MS = 45_000;

const IDS = ['n1', 'n2', 'n3'];
const members = IDS.map((id) => ({ id, address: id }));

/** A customer's request with one idempotency key, and the shop's acknowledgements. */
export interface Purchase extends NewOrder {
  readonly ids: Set<number>;
  isPaid: boolean;
}

/** The shop on three simulated hosts, with customers, and with faults in the hosts and in the coordinators' steps. */
export class OrdersWorld extends SimulatedHosts {
  readonly purchases: Purchase[] = [];
  /** Errors and refusals that the protocol should never cause. */
  readonly surprises: string[] = [];
  /** The faults and races that have occurred. */
  readonly occurred = new Set<string>();
  /** The state machines of each host's current process, by group. */
  readonly machines = new Map<string, Map<string, Orders | Stock>>();
  readonly #parts: Parts;
  readonly #random = this.simulation.random.stream('shop');
  readonly #outside = this.#startProgram('outside');
  readonly #programs = new Map<string, SimulatedProcess>();
  readonly #tasks: Promise<unknown>[] = [];
  #hasFaults = false;
  #nextDeathMs = 0;

  constructor(seed: number, parts: Parts) {
    super(seed);
    this.#parts = parts;
  }

  /** Runs customers under faults. Resolves once the faults have ended, and every delayed step has arrived. */
  async run(): Promise<void> {
    const { stock } = this.#outside;
    await this.settle(Promise.all(IDS.map((id) => this.#startHost(id))));
    for (const [sku, quantity] of Object.entries(SUPPLY))
      await this.settle(stock.clientFor(sku).propose({ type: 'add', sku, quantity }));
    this.#hasFaults = true;
    for (let round = 0; round < 4; round += 1) {
      const endFault = this.#injectFault();
      for (let count = 0; count < 7; count += 1) {
        this.#tasks.push(this.#buy());
        await this.advance(this.#random.integer(0, 400));
      }
      endFault();
    }
    this.#hasFaults = false;
    await this.settle(Promise.all(this.#tasks));
  }

  async #buy(): Promise<void> {
    const random = this.#random;
    const { orders, sleep } = this.#outside;
    const skus = Object.keys(SUPPLY);
    const request: NewOrder = {
      // Different customers use the same keys.
      customer: `customer-${this.purchases.length % 5}`,
      key: `cart-${Math.floor(this.purchases.length / 5)}`,
      items: Array.from({ length: random.integer(1, 4) }, () => ({
        sku: skus[random.integer(0, skus.length)] as string,
        quantity: random.integer(1, 4),
      })),
      payWithinMs: random.chance(300) ? random.integer(100, 400) : random.integer(400, 4000),
    };
    const { customer, payWithinMs } = request;
    const purchase: Purchase = { ...request, ids: new Set(), isPaid: false };
    this.purchases.push(purchase);
    const client = orders.clientFor(customer);
    const { id } = await client.propose({ type: 'place', ...request });
    purchase.ids.add(id);
    // Most customers pay just before the timer is due, and the others early or too late.
    await sleep(random.chance(600) ? payWithinMs - random.integer(0, 150) : random.integer(0, 2000));
    await client.propose({ type: 'pay', customer, id }).then(
      () => Object.assign(purchase, { isPaid: true }),
      (error: CommandRefused) => {
        if (!(error instanceof CommandRefused)) throw error;
        this.occurred.add(`payment refused: ${error.details}`);
      },
    );
    if (random.chance(300)) purchase.ids.add((await client.propose({ type: 'place', ...request })).id);
  }

  #injectFault(): () => void {
    const id = IDS[this.#random.integer(0, IDS.length)] as string;
    const links = linksBetween([id], IDS);
    const faults = Object.entries({
      crash: () => this.#kill(id, false),
      'power loss': () => this.#kill(id, true),
      partition: () => this.network.cut(links),
      'lossy links': () => this.network.override(links, { lossPerMille: 200, duplicatePerMille: 200 }),
    });
    const [name, inject] = faults[this.#random.integer(0, faults.length)] as (typeof faults)[number];
    this.occurred.add(name);
    return inject();
  }

  /** Kills a host with its coordinators, unless it is down already. Returns a function that restarts it. */
  #kill(id: string, power: boolean): () => void {
    const program = this.#programs.get(id);
    if (program?.alive !== true) return () => {};
    program.kill(power);
    this.machine(id).kill({ power });
    return () => void this.#startHost(id);
  }

  #startHost(id: string): Promise<RaftHost> {
    const { Orders, Stock, coordinate } = this.#parts;
    const { process, stock, sleep } = this.#startProgram(id);
    const machines = new Map<string, Orders | Stock>();
    this.#programs.set(id, process);
    this.machines.set(id, machines);
    const onError = (error: unknown): void => {
      if (error instanceof CommandRefused) this.surprises.push(error.message);
    };
    return this.machine(id).open({
      initialGroups: [...ORDER_GROUPS, ...STOCK_GROUPS].map((name, at) => ({
        name,
        members: [...members.slice(at % 3), ...members.slice(0, at % 3)],
      })),
      groups: (name) => {
        const stateMachine = ORDER_GROUPS.includes(name) ? new Orders({ keepMs: KEEP_MS }) : new Stock();
        machines.set(name, stateMachine);
        const raft = { heartbeatIntervalMs: 100, electionTimeoutMinMs: 400, electionTimeoutMaxMs: 800 };
        return {
          stateMachine,
          serveClients: true,
          raft,
          snapshots: snapshotPolicy({ entries: 60, keepEntries: 5 }),
        };
      },
      onGroupOpened: (node) => {
        node.on('stopped', (event) =>
          this.surprises.push(`${node.group} stopped on ${id}: ${JSON.stringify(event)}`),
        );
        if (ORDER_GROUPS.includes(node.group))
          void coordinate(node, { stock: this.#unreliable(id, stock), onError, sleep });
      },
    });
  }

  /** Wraps a coordinator's router. Steps get delayed, repeated or no answer, and the host can die at any of them. */
  #unreliable(id: string, stock: CoordinatorOptions['stock']): CoordinatorOptions['stock'] {
    const random = this.#random;
    const happens = (fault: string, perMille: number): boolean => {
      if (!this.#hasFaults || !random.chance(perMille)) return false;
      this.occurred.add(fault);
      return true;
    };
    const mayDie = async (when: string): Promise<void> => {
      if (this.nowMs < this.#nextDeathMs || !happens(`death ${when}`, 30)) return;
      this.#nextDeathMs = this.nowMs + 2500;
      this.simulation.schedule(0, 'kill', () =>
        this.simulation.schedule(500_000, 'restart', this.#kill(id, random.chance(500))),
      );
      await new Promise(() => {});
    };
    const propose = async (command: StockCommand, options: { signal: AbortSignal }): Promise<boolean> => {
      await mayDie('before a step');
      // A deposed coordinator that was paused sends its step much later, in a session of its own.
      if (happens('late duplicate', 250)) this.#tasks.push(this.#sendLate(command));
      if (happens('delayed step', command.type === 'try' ? 250 : 50)) {
        this.#tasks.push(this.#sendLate(command));
        throw new Error('timed out');
      }
      const result = await stock.clientFor(command.sku).propose(command, options);
      await mayDie('after a step');
      if (happens('lost answer', 100)) throw new Error('timed out');
      return result;
    };
    return { clientFor: () => ({ propose }) };
  }

  async #sendLate(command: StockCommand): Promise<void> {
    const { stock, sleep } = this.#outside;
    await sleep(this.#random.integer(0, this.#random.chance(600) ? 1500 : 5000));
    await stock
      .clientFor(command.sku)
      .propose(command)
      .catch((error: Error) => this.surprises.push(error.message));
  }

  /** Starts a process with routers, which uses the network links of a machine. */
  #startProgram(id: string) {
    const { process, platform } = clientProcess(this, id, `program on ${id} at ${this.simulation.nowUs}`, 10);
    const shared = { members, platform, requestTimeoutMs: 30_000 };
    return {
      process,
      orders: connectRouter<OrderCommand, Order, OrderQuery, Order>({ ...shared, groups: ORDER_GROUPS }),
      stock: connectRouter<StockCommand, boolean, string, Level>({ ...shared, groups: STOCK_GROUPS }),
      sleep: (delayMs: number) => sleepOn(platform.clock, Math.max(0, delayMs)),
    };
  }
}
