// A child process for the `streams` benchmark: a standalone member and an HTTP server on one thread, as under a framework.
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import * as kontiki from 'kontiki';
import { eventStream, sendEventStream, sharedService } from 'kontiki/web';
import { serveParent } from '../support/ipc.ts';
import { defineTheatre } from './theatre.ts';

export type StreamForm = 'eventStream' | 'sendEventStream';

export interface StreamRequest {
  readonly kind: 'open' | 'change' | 'usage' | 'heap' | 'close';
}

export interface StreamReply {
  readonly port?: number;
  readonly processorMs?: number;
  /** The heap and the memory of buffers, after a major GC. */
  readonly heapBytes?: number;
}

const GUEST = 'Ada';
/** A result of this many tickets has about 1 kB of JSON. */
const TICKETS = 25;

const theatre = defineTheatre(kontiki);
const getCluster = sharedService({ temporary: true, module: { machine: theatre } });
const getDesk = async () => theatre.bind((await getCluster()).machine());

/** Copies a standard `Response` to the socket, as a framework does. */
async function send({ headers, body }: Response, response: ServerResponse): Promise<void> {
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  response.writeHead(200, Object.fromEntries(headers)).on('close', () => void reader.cancel());
  for (let next = await reader.read(); !next.done; next = await reader.read())
    if (!response.write(next.value)) await once(response, 'drain');
  response.end();
}

const server = createServer(async ({ url }, response) => {
  const { page } = await getDesk();
  if (url === '/eventStream') await send(await eventStream(page, GUEST), response);
  else await sendEventStream(response, page, GUEST);
});

serveParent(async ({ kind }: StreamRequest): Promise<StreamReply> => {
  switch (kind) {
    case 'open': {
      const tickets = Array.from({ length: TICKETS }, (_, at) => ({
        seat: `A${at}`,
        guest: GUEST,
        price: 80,
      }));
      await (await getDesk()).sell(tickets);
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return { port: (server.address() as AddressInfo).port };
    }
    case 'change':
      await (await getDesk()).announce();
      return {};
    case 'usage': {
      const { user, system } = process.cpuUsage();
      return { processorMs: (user + system) / 1000 };
    }
    case 'heap': {
      // The second collection frees what the weak callbacks of the first have released.
      for (let count = 0; count < 2; count += 1) (globalThis.gc as () => void)();
      const { heapUsed, external } = process.memoryUsage();
      return { heapBytes: heapUsed + external };
    }
    case 'close':
      server.close();
      await getCluster.close();
      return {};
  }
});
