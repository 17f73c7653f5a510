import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc, underFaults } from 'kontiki/lab';
import { start } from 'kontiki/service';
import { hotel } from './hotel.ts';

test('a retried request holds a room once, another guest is refused, and the first gets an email', async (context) => {
  const cluster = await start({ temporary: true, module: new URL('hotel.js', import.meta.url) });
  context.after(() => cluster.close());
  const desk = hotel.bind(cluster.machine());
  const stay = { room: '101', guest: 'Ada', from: 1, nights: 2 };

  const booking = await desk.hold(stay, { idempotencyKey: 'a' });
  assert.deepEqual(await desk.hold(stay, { idempotencyKey: 'a' }), booking);
  await assert.rejects(desk.hold({ ...stay, guest: 'Bob', from: 2 }), { details: { reason: 'taken' } });
  await desk.confirm(booking.id);
  assert.deepEqual(await desk.totals(), { bookings: 1, revenue: 160 });

  // This worker runs until the cluster closes.
  const email = await new Promise((resolve) => desk.mail.work(({ payload }) => resolve(payload)));
  assert.deepEqual(email, { to: 'Ada', text: 'Booking 1 is confirmed.' });
});

// Runs random commands on simulated clusters whose replicas crash, are partitioned and lose their disks.
test('no night is sold twice, and all replicas agree', async () => {
  const id = fc.integer({ min: 1, max: 6 });
  const hold = fc.record({
    room: fc.constantFrom('101', '102'),
    guest: fc.constantFrom('Ada', 'Zoë'),
    from: fc.nat(10),
    nights: fc.integer({ min: 1, max: 3 }),
  });
  await underFaults<typeof hotel>({
    stateMachine: hotel,
    commands: { hold, confirm: id, cancel: id },
    queries: { booking: id, latest: fc.constant(undefined), totals: fc.constant(undefined) },
    invariant(db) {
      const nights = db.bookings
        .list()
        .flatMap(({ room, from, nights }) =>
          Array.from({ length: nights }, (_, night) => `${room} ${from + night}`),
        );
      return new Set(nights).size === nights.length;
    },
  });
});
