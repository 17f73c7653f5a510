// A child process that stands for one server of an application, for the benchmarks `tables` and `ladder`.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { serveParent } from '../support/ipc.ts';
import { runCallers, runOffered, type TimedCalls } from '../support/load.ts';
import { type Booking, type Calls, ROOMS } from './workload.ts';

export type Operation = keyof typeof operations;

export type ServerRequest =
  /** `module` is the URL of a file that exports `openCalls`. */
  | { readonly kind: 'open'; readonly module: string; readonly options: object; readonly rows: number }
  | { readonly kind: 'fill' }
  | { readonly kind: 'usage' }
  | {
      readonly kind: 'offer';
      readonly operation: Operation;
      readonly perSecond: number;
      readonly seconds: number;
    }
  | {
      readonly kind: 'load';
      readonly operation: Operation;
      readonly callers: number;
      readonly seconds: number;
    };

export interface ServerReply extends Partial<TimedCalls> {
  /** The port on which the path `/OPERATION` makes one call. */
  readonly httpPort?: number;
  /** The processor time of all threads of the server so far. */
  readonly processorUs?: number;
}

const FILLED_PER_CALL = 500;

const below = (count: number): number => Math.floor(Math.random() * count);
let calls: Calls;
let rows = 0;

const operations = {
  write: () => calls.book(bookingOf(below(rows))),
  keyed: () => calls.book(bookingOf(below(rows)), randomUUID()),
  lookup: () => calls.booking(`b${below(rows)}`, false),
  local: () => calls.booking(`b${below(rows)}`, true),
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
      rows = request.rows;
      calls = await (await import(request.module)).openCalls(request.options);
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return { httpPort: (server.address() as AddressInfo).port };
    case 'fill':
      for (let from = 0; from < rows; from += FILLED_PER_CALL)
        await calls.fill(Array.from({ length: FILLED_PER_CALL }, (_, at) => bookingOf(from + at)));
      return {};
    case 'load':
      return runCallers(
        operations[request.operation],
        calls.callersOf?.(request.callers) ?? request.callers,
        request.seconds,
      );
    case 'offer':
      return runOffered(operations[request.operation], request);
    case 'usage': {
      const { user, system } = process.cpuUsage();
      return { processorUs: user + system };
    }
  }
});
