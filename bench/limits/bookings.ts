export interface Booking {
  readonly id: string;
  readonly room: string;
  readonly guest: string;
  readonly from: number;
  readonly nights: number;
  readonly price: number;
  readonly state: string;
}

/** Returns the booking for the nth command. Consecutive ones lie far apart among the `rows` keys. */
export function bookingOf(n: number, rows: number): Booking {
  const id = (n * 7919) % rows;
  return { id: `b${id}`, room: `r${id % 500}`, guest: 'ada', from: n, nights: 2, price: 160, state: 'held' };
}
