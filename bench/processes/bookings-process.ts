// A child process that runs one replica for the `definitions` benchmark. The parent controls it over IPC.
import { fileStorage } from 'kontiki/storage';
import { type Transport, tcpTransport } from 'kontiki/transport';
import {
  type Bookings,
  bookingOf,
  type Form,
  fillBookings,
  type Mode,
  openBookings,
} from '../support/bookings.ts';
import { serveParent } from '../support/ipc.ts';
import { measureCalls } from '../support/load.ts';
import type { OpenRequest } from './open-request.ts';

export type BookingsRequest =
  | (OpenRequest & { readonly form: Form; readonly mode: Mode })
  | { readonly kind: 'fill'; readonly rows: number }
  | { readonly kind: 'load'; readonly callers: number; readonly seconds: number }
  | { readonly kind: 'usage' };

export interface BookingsReply {
  readonly isLeader?: boolean;
  /** How much the heap has grown through `fill`. */
  readonly heapBytes?: number;
  readonly perSecond?: number;
  /** The commands of all loads so far, and the processor time of the process. */
  readonly commands?: number;
  readonly processorUs?: number;
}

/** A snapshot of the Map, or a forced collection, must not change the leader. */
const RAFT = { electionTimeoutMinMs: 5000, electionTimeoutMaxMs: 10_000 };

let bookings: Bookings;
let rows = 0;
let commands = 0;

serveParent(async (request: BookingsRequest): Promise<BookingsReply> => {
  switch (request.kind) {
    case 'open': {
      const { id, members, directory, form, mode } = request;
      const transport = tcpTransport({ listen: members.find((member) => member.id === id)?.address ?? '' });
      if (form === 'slow') delayMessages(transport);
      bookings = await openBookings(form, mode, {
        id,
        storage: fileStorage({ directory }),
        transport,
        bootstrap: { members },
        // The length of a member's turn at the leader depends on the election timeout.
        raft: form === 'slow' ? {} : RAFT,
      });
      return { isLeader: (await bookings.node.waitForLeader({ timeoutMs: 30_000 })).id === id };
    }
    case 'fill': {
      const before = heapBytes();
      rows = request.rows;
      await fillBookings(bookings, rows);
      return { heapBytes: heapBytes() - before };
    }
    case 'load':
      return measureCalls(
        () => bookings.book(bookingOf(rows + commands++, rows)),
        request.callers,
        request.seconds,
      );
    case 'usage': {
      const { user, system } = process.cpuUsage();
      return { commands, processorUs: user + system };
    }
  }
});

/** Gives the links a round trip of at least 20 ms. */
function delayMessages(transport: Transport): void {
  const send = transport.send.bind(transport);
  transport.send = (envelope) => void setTimeout(send, 10, envelope);
}

function heapBytes(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}
