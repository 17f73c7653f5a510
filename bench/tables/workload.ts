export const ROWS = 100_000;
export const ROOMS = 500;

export interface Booking {
  readonly id: string;
  readonly room: string;
  readonly guest: string;
  readonly day: number;
  readonly nights: number;
  readonly price: number;
  readonly state: string;
}

/** The calls that one server of the application makes to its database. */
export interface Calls {
  fill(bookings: readonly Booking[]): Promise<unknown>;
  /** Replaces a booking unless it is paid, and returns it. */
  book(booking: Booking, idempotencyKey?: string): Promise<unknown>;
  /** A local lookup reads the replica beside the server, and may be stale. */
  booking(id: string, isLocal: boolean): Promise<unknown>;
  /** Returns the first 50 bookings of a room, by day. */
  stays(room: string): Promise<unknown>;
  /** Returns how many callers run on this server, if the servers do not share them equally. */
  callersOf?(perServer: number): number;
}

/** The ports on which one server of the application reaches a peer. */
export interface PeerPorts {
  readonly primary: number;
  readonly local: number;
}
