// A child process that stands for one server of an application, for the `tables` benchmark.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { serveParent } from '../support/ipc.ts';
import { measureCalls } from '../support/load.ts';
import { type Booking, type Calls, ROOMS, ROWS } from './workload.ts';

export type Operation = keyof typeof operations;

export type ServerRequest =
  /** `module` is the URL of a file that exports `openCalls`. */
  | { readonly kind: 'open'; readonly module: string; readonly options: object }
  | { readonly kind: 'fill' }
  | {
      readonly kind: 'load';
      readonly operation: Operation;
      readonly callers: number;
      readonly seconds: number;
    };

export interface ServerReply {
  /** The port on which the path `/OPERATION` makes one call. */
  readonly httpPort?: number;
  readonly perSecond?: number;
}

const FILLED_PER_CALL = 500;

const below = (count: number): number => Math.floor(Math.random() * count);
let calls: Calls;

const operations = {
  write: () => calls.book(bookingOf(below(ROWS))),
  keyed: () => calls.book(bookingOf(below(ROWS)), randomUUID()),
  lookup: () => calls.booking(`b${below(ROWS)}`, false),
  local: () => calls.booking(`b${below(ROWS)}`, true),
  page: () => calls.stays(`r${below(ROOMS)}`),
};

function bookingOf(number: number): Booking {
  return {
    id: `b${number}`,
    room: `r${number % ROOMS}`,
    guest: 'Ada',
    day: below(1e6),
    nights: 2,
    price: 160,
    state: 'held',
  };
}

// A call that fails is an unhandled rejection, which ends the benchmark.
const server = createServer(async (request, response) => {
  response.end(JSON.stringify(await operations[request.url?.slice(1) as Operation]()));
});

serveParent(async (request: ServerRequest): Promise<ServerReply> => {
  switch (request.kind) {
    case 'open':
      calls = await (await import(request.module)).openCalls(request.options);
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return { httpPort: (server.address() as AddressInfo).port };
    case 'fill':
      for (let from = 0; from < ROWS; from += FILLED_PER_CALL)
        await calls.fill(Array.from({ length: FILLED_PER_CALL }, (_, at) => bookingOf(from + at)));
      return {};
    case 'load':
      return measureCalls(operations[request.operation], request.callers, request.seconds);
  }
});
