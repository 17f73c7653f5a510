// Node's HTTP code keeps state that would outlive a simulated process, or come from the real clock.
import http from 'node:http';
import type net from 'node:net';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { applicationFrames, captureStack } from '../call-site.ts';
import type { Patches } from '../patches.ts';
import { editHead, uncountSockets } from './private-members.ts';
import type { Origin, Owner } from './route.ts';

interface Pools {
  /** Begins the name of each of the process's pools. */
  readonly prefix: string;
  readonly agents: Set<http.Agent>;
}

const origins = new WeakMap<net.Socket, Origin>();
const poolsOfThread = new WeakMap<SimulatedThread, Pools>();
let processes = 0;

/** Returns the origin of the latest request that an agent has given this socket to. */
export const originOf = (socket: net.Socket): Origin | undefined => origins.get(socket);

export function simulateHttp(patches: Patches<Owner>): void {
  const { prototype } = http.Agent;
  // All processes and runs share `globalAgent` and the agents of packages. None may get another's socket, or a real one.
  patches.substitute(prototype, 'getName', ({ thread }, { self, real }) => {
    const { prefix, agents } = poolsOfThread.getOrInsertComputed(thread, newPools);
    agents.add(self as http.Agent);
    return `${prefix}${real()}`;
  });
  patches.substitute<[http.ClientRequest, http.RequestOptions]>(
    prototype,
    'addRequest',
    ({ route }, { given: [request, { host, port }], real }) => {
      if (route.reaches({ host: String(host), port: Number(port) })) return real();
      const origin = { frames: applicationFrames(), stack: captureStack() };
      request.once('socket', (socket) => origins.set(socket, origin));
      return real();
    },
  );
  patches.substitute(http.ServerResponse.prototype, 'writeHead', (_owner, { self, real }) => {
    const response = self as http.ServerResponse;
    real();
    // Node.js adds its own `Date` after the user's headers, and only those of the connection can follow.
    const own =
      /\r\nDate: .*(?=(\r\n(Connection|Keep-Alive|Content-Length|Transfer-Encoding): .*)+\r\n\r\n$)/;
    if (response.sendDate && !response.hasHeader('date'))
      editHead(response, (head) => head.replace(own, `\r\nDate: ${new Date().toUTCString()}`));
    return response;
  });
}

function newPools(thread: SimulatedThread): Pools {
  const pools: Pools = { prefix: `process ${++processes} `, agents: new Set() };
  if (thread.alive) thread.onKill(() => forgetPools(pools));
  return pools;
}

/** The sockets of a dead process never close, and would keep its whole simulation in memory. */
function forgetPools({ prefix, agents }: Pools): void {
  for (const agent of agents) {
    for (const table of [agent.sockets, agent.freeSockets, agent.requests]) {
      for (const name of Object.keys(table).filter((one) => one.startsWith(prefix))) {
        if (table !== agent.requests) uncountSockets(agent, table[name]?.length ?? 0);
        Reflect.deleteProperty(table, name);
      }
    }
  }
}
