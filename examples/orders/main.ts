// Runs a shop on three hosts in one process. Usage: node dist/examples/orders/main.js
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftHost } from 'kontiki';
import { connectRouter } from 'kontiki/client';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { coordinate } from './coordinator.ts';
import { type Item, type Order, type OrderCommand, type OrderQuery, Orders } from './orders.ts';
import { type Level, Stock, type StockCommand } from './stock.ts';

const network = memoryNetwork();
const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }));
const shared = { members, platform: { dial: network.dial }, requestTimeoutMs: 60_000 };
const orders = connectRouter<OrderCommand, Order, OrderQuery, Order>({
  ...shared,
  groups: ['orders-0', 'orders-1'],
});
const stock = connectRouter<StockCommand, boolean, string, Level>({
  ...shared,
  groups: ['stock-0', 'stock-1'],
});

const hosts = await Promise.all(
  members.map(({ id }) =>
    RaftHost.open({
      id,
      storage: memoryStorage(),
      transport: network.transport(id),
      initialGroups: [...orders.groups, ...stock.groups].map((name) => ({ name, members })),
      groups: (name) => ({
        stateMachine: orders.groups.includes(name) ? new Orders() : new Stock(),
        serveClients: true,
      }),
      onGroupOpened: (node) => {
        if (orders.groups.includes(node.group)) void coordinate(node, { stock, onError: console.error });
      },
    }),
  ),
);

const place = (customer: string, key: string, items: Item[], payWithinMs = 900_000): Promise<Order> =>
  orders.clientFor(customer).propose({ type: 'place', customer, key, items, payWithinMs });

async function waitFor({ customer, id }: Order, ...states: Order['state'][]): Promise<Order> {
  for (;;) {
    const order = await orders.clientFor(customer).read({ type: 'order', customer, id });
    if (states.includes(order.state)) return order;
    await sleep(50);
  }
}

async function printOutcome(placed: Order): Promise<void> {
  const { customer, state, reason } = await waitFor(placed, 'confirmed', 'cancelled');
  console.log(`${customer} in ${orders.groupOf(customer)}: ${state}${reason === null ? '' : ` (${reason})`}`);
}

const raft = { sku: 'raft', quantity: 1 };
const paddles = { sku: 'paddle', quantity: 2 };
await stock.clientFor('raft').propose({ type: 'add', sku: 'raft', quantity: 2 });
await stock.clientFor('paddle').propose({ type: 'add', sku: 'paddle', quantity: 10 });

// Ada sends her order twice, reuses its key by mistake, and pays.
const ada = await place('ada', 'cart-1', [raft, paddles]);
console.log('same key, same order:', (await place('ada', 'cart-1', [raft, paddles])).id === ada.id);
await place('ada', 'cart-1', [paddles]).catch((error) =>
  console.log('same key, other items:', error.details),
);
await waitFor(ada, 'reserved', 'cancelled');
await orders.clientFor('ada').propose({ type: 'pay', customer: 'ada', id: ada.id });
await printOutcome(ada);

// Bob wants more rafts than are left, so his paddles are released too.
await printOutcome(await place('bob', 'cart-1', [{ sku: 'raft', quantity: 2 }, paddles]));

// Cy never pays, and the host of his coordinator stops. The next leader cancels the order.
const cy = await waitFor(await place('cy', 'cart-1', [raft], 1000), 'reserved', 'cancelled');
const leader = await orders.clientFor('cy').waitForLeader();
await hosts.find(({ id }) => id === leader.id)?.close();
await printOutcome(cy);

for (const sku of ['raft', 'paddle'])
  console.log(`${sku} in ${stock.groupOf(sku)}:`, JSON.stringify(await stock.clientFor(sku).read(sku)));

await Promise.all([orders.close(), stock.close()]);
await Promise.all(hosts.map((host) => host.close()));
