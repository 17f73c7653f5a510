import { createReadStream, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater } from './0.3.0-workloads.ts';
import * as hotel from './programs/0.6.0/hotel.ts';

// `npm run check` compiles the programs for 0.6.0, and this test runs them (docs/reference/compatibility.md). It also
// passes in a checkout of that release.

it('a state machine restarts from a snapshot of the items in its map', async () => {
  const directory = temporaryFolder();
  const booking = { guest: 'Ada', arrival: new Date(0) };
  const first = closedLater(await hotel.openHotel(directory));
  await first.ready();
  expect(await first.propose([12, booking])).toBe(true);
  const snapshot = await first.snapshot();
  await first.close();

  const second = closedLater(await hotel.openHotel(directory));
  await second.ready();
  expect(second.status().snapshot).toMatchObject({ index: snapshot?.index });
  expect(await second.propose([12, { ...booking, guest: 'Grace' }])).toBe(false);
  expect(await second.read(12)).toEqual(booking);
});

it("items with a codec keep their class, in a file on the platform's disk", async () => {
  const path = join(temporaryFolder(), 'guests');
  const guests = ['Ada', 'Grace'].map((name) => new hotel.Guest(name));
  await hotel.saveGuests(path, guests);
  expect(await hotel.guestList(createReadStream(path))).toStrictEqual(guests);
  expect(await hotel.guestSet([readFileSync(path)])).toStrictEqual(new Set(guests));
});

// Release 0.6.0 has printed these strings and sentences.
it.for([
  { replay: '1:s1000012:0', error: 'fetch failed UND_ERR_SOCKET', sentence: 'n1 lost its connection after' },
  {
    replay: '1:s1000064:0',
    error: 'terminated UND_ERR_SOCKET',
    sentence: 'n1 lost the body of the response',
  },
])('the replay string $replay makes fetch fail with $error', async ({ replay, error, sentence }) => {
  await expect(hotel.paysOnce(error, replay)).rejects.toMatchObject({
    replay,
    faults: [expect.stringContaining(sentence)],
  });
  expect(await hotel.paysOnce('another error', replay)).toMatchObject({
    warnings: [expect.stringContaining(sentence)],
  });
});
