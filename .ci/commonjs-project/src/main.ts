import { connect } from 'kontiki/client';
import { openCounter } from './counter';

/** Adds 21 to the counter in `data`, through a client, and prints the total. */
async function main(): Promise<void> {
  const address = '127.0.0.1:7001';
  const node = await openCounter('data', address);
  const client = connect({ members: [{ id: 'n1', address }] });
  console.log(`total: ${await client.propose(21)}`);
  await client.close();
  await node.close();
}

void main();
