import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { serviceUnderFaults } from 'kontiki/lab';
import { hotel } from './hotel.ts';
import { deliverOutbox, type Mailer } from './outbox.ts';

// Crashes, pauses and cuts off the servers around each of their calls, and makes the email provider fail.
test('every confirmed booking gets its email', async () => {
  await serviceUnderFaults({
    module: { machine: hotel },
    // Each of the first three starts of a server books a room. The provider ignores an id that it has seen.
    world: () => ({ rooms: ['101', '102', '103'], sent: new Set<string>() }),
    async app(cluster, { world, outside, signal }) {
      const desk = hotel.bind(cluster.machine());
      const mailer: Mailer = { send: ({ id }) => outside('email', () => world.sent.add(id)), onError() {} };
      const book = async (room: string): Promise<void> => {
        const { id } = await desk.hold({ room, guest: 'Ada', from: 1, nights: 1 });
        await desk.confirm(id);
      };
      const stopping = new AbortController();
      const delivery = deliverOutbox(cluster, mailer, stopping.signal);
      const room = world.rooms.pop();
      // A fault can make a booking fail, and the check counts only those that were confirmed.
      if (room) await book(room).catch(() => {});
      // After the faults, an email may still wait for its retry. The test fails if the outbox never drains.
      while (!signal.aborted || (await desk.unsent(null)).rows.length > 0) await sleep(1000);
      stopping.abort();
      await delivery;
    },
    async check(cluster, { sent }) {
      const desk = hotel.bind(cluster.machine());
      const bookings = await Promise.allSettled([1, 2, 3].map((id) => desk.booking(id)));
      const confirmed = bookings.filter(
        (one) => one.status === 'fulfilled' && one.value.state === 'confirmed',
      );
      assert.equal(sent.size, confirmed.length);
    },
  });
});
