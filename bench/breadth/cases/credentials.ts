// The calls of a client with a credential, beside the same calls with the secret. Both use TLS.
import { randomBytes } from 'node:crypto';
import { createCredential } from 'kontiki/client';
import { type Service, start } from 'kontiki/service';
import { MODULE, machine } from '../application.ts';
import { CLIENT, forkMember, freeAddresses } from '../interfaces.ts';
import { amount, atEnd, type Case, compare, ROUND_MS, type Work } from '../measure.ts';
import { order, range } from '../orders.ts';

const ROWS = 2000;
const WARM_UP_MS = 1000;
const GRANTS = ['call:annotate', 'call:list', 'write:user/*'];

interface Operation {
  readonly operation: string;
  readonly sizes: readonly number[];
  readonly unit: string;
  callOf(client: Service, size: number): Work['run'];
}

const OPERATIONS: readonly Operation[] = [
  {
    operation: 'A query returns rows',
    sizes: [10, ROWS],
    unit: 'rows',
    callOf(client, size) {
      const app = machine.bind(client.machine());
      return () => app.list(size);
    },
  },
  {
    operation: 'A command updates rows',
    sizes: [10, ROWS],
    unit: 'rows',
    callOf(client, limit) {
      const app = machine.bind(client.machine());
      return (call) => app.annotate({ limit, note: `${call}` });
    },
  },
  {
    operation: 'Put keys',
    sizes: [1, 100],
    unit: 'at a time',
    callOf: (client, size) => (call) =>
      Promise.all(range(size).map((at) => client.kv.put(`user/${at}`, call))),
  },
];

export async function* timeCase(): Case {
  const secret = randomBytes(32).toString('hex');
  const [listen] = await freeAddresses(1);
  const { endpoint } = await forkMember({ directory: 'member', listen, secret, allowStandalone: true });
  const withSecret = await startClient(endpoint, secret);
  const named = await startClient(endpoint, await createCredential({ secret, name: 'web', allow: GRANTS }));
  await machine.bind(withSecret.machine()).put(range(ROWS).map(order));
  for (const { operation, sizes, unit, callOf } of OPERATIONS)
    for (const size of sizes) {
      const [own, baseline] = [callOf(named, size), callOf(withSecret, size)];
      await warmUp([own, baseline]);
      yield* compare(
        { operation, via: CLIENT, input: amount(size, unit), baseline: 'the secret' },
        { run: own },
        // This baseline has as much garbage to collect as the call that it is compared with.
        { run: baseline, roundMs: ROUND_MS.own },
      );
    }
}

/** The clients share their code, and the baseline goes first in each round, so it would otherwise pay for the compilation. */
async function warmUp(runs: readonly Work['run'][]): Promise<void> {
  const until = performance.now() + WARM_UP_MS;
  for (let call = -1; performance.now() < until; call -= 1) for (const run of runs) await run(call);
}

async function startClient(endpoint: string, secret: string): Promise<Service> {
  const client = await start({ role: 'client', endpoints: [endpoint], module: MODULE, secret });
  atEnd(() => client.close());
  return client;
}
