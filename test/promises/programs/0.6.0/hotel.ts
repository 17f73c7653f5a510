import { decodeItems, encodeItems, type ItemOptions, RaftNode, type StateMachine } from 'kontiki';
import { type ServiceUnderFaultsReport, serviceUnderFaults } from 'kontiki/lab';
import { type Disk, fileStorage, nodeStoragePlatform } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';

// A hotel's bookings and their test, as a user of 0.6.0 writes them.

export interface Booking {
  readonly guest: string;
  readonly arrival: Date;
}

type Command = readonly [room: number, booking: Booking];
type Answer = Booking | undefined;

class Bookings implements StateMachine<Command, boolean, number, Answer> {
  #rooms = new Map<number, Booking>();

  apply([room, booking]: Command): boolean {
    if (this.#rooms.has(room)) return false;
    this.#rooms.set(room, booking);
    return true;
  }

  query(room: number): Answer {
    return this.#rooms.get(room);
  }

  snapshot(): Iterable<Uint8Array> {
    return encodeItems(this.#rooms);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#rooms = await decodeItems(chunks, { into: new Map<number, Booking>() });
  }
}

export const openHotel = (directory: string): Promise<RaftNode<Command, boolean, number, Answer>> =>
  RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: fileStorage({ directory, platform: nodeStoragePlatform() }),
    transport: memoryNetwork().transport('a'),
    stateMachine: new Bookings(),
  });

export class Guest {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }
}

const asGuests: ItemOptions<Guest> = {
  codec: {
    encode: ({ name }) => Buffer.from(name),
    decode: (bytes) => new Guest(Buffer.from(bytes).toString()),
  },
};

/** Writes the guest list through the platform's disk, as a storage of one's own would. */
export async function saveGuests(path: string, guests: Iterable<Guest>): Promise<void> {
  const disk: Disk = nodeStoragePlatform().disk;
  const file = await disk.open(path, { create: true });
  for (const chunk of encodeItems(guests, asGuests)) await file.append(chunk);
  await file.sync();
  await file.close();
}

export const guestList = (chunks: AsyncIterable<Uint8Array>): Promise<Guest[]> =>
  decodeItems(chunks, asGuests);

export const guestSet = (chunks: Iterable<Uint8Array>): Promise<Set<Guest>> =>
  decodeItems(chunks, { ...asGuests, into: new Set<Guest>() });

/** Tests a payment that is wrongly repeated after the error with this message and code. Rejects if the guest pays twice. */
export const paysOnce = (retried: string, replay?: string): Promise<ServiceUnderFaultsReport> =>
  serviceUnderFaults({
    ...(replay === undefined ? { seed: 1, rounds: 8 } : { replay }),
    instances: 1,
    durationMs: 4000,
    html: false,
    coordinator: { ttlMs: 1000 },
    node: { requestTimeoutMs: 1000 },
    faults: ['lost-answer', 'error-response', 'outage'],
    world: () => ({ payments: 0 }),
    fetch: (_, world) => Response.json(++world.payments),
    async app() {
      const pay = async (): Promise<string> => (await fetch('https://bank.example/payments')).text();
      await pay().catch((error: Error & { cause: { code: string } }) =>
        `${error.message} ${error.cause.code}` === retried ? pay() : null,
      );
    },
    check: (_, { payments }) => payments <= 1,
  });
