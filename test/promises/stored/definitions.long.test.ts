import { describe, expect, it } from 'vitest';
import { closedLater, current, withoutCursorSecret } from '../libraries.ts';
import { fixtures, Recording } from '../recordings.ts';

const warehouse = await import(`${fixtures}/0.7.0/warehouse.mjs`);
const clinic = await import(`${fixtures}/0.8.0/clinic.mjs`);
const { openCatalogue } = await import(`${fixtures}/0.9.0/catalogue.mjs`);
const { openBookmarks, turnRound } = await import(`${fixtures}/0.11.0/bookmarks.mjs`);

const warehouses = [new Recording('0.7.0', 'additions'), ...Recording.since('0.11.0', 'warehouse')];
const clinics = [new Recording('0.8.0', 'additions'), ...Recording.since('0.11.0', 'clinic')];
const catalogues = [new Recording('0.9.0', 'additions'), ...Recording.since('0.11.0', 'catalogue')];

describe.for([
  {
    mode: 'commands',
    name: 'warehouse',
    recordings: warehouses,
    open: warehouse.openWarehouse,
    ...warehouse,
  },
  { mode: 'writes', name: 'clinic', recordings: clinics, open: clinic.openClinic, ...clinic },
])('with `replicate: $mode`', ({ name, recordings, open, retryRound }) => {
  async function expectToOpen(directory: string, expected: Record<string, object>): Promise<void> {
    const { node, applied, contents } = await open(withoutCursorSecret, directory);
    closedLater(node);
    const opened = await contents();
    expect(applied).toEqual(expected.applied);
    expect(opened).toEqual(expected.contents);
    // The stored idempotency records answer these calls, so the state stays the same.
    for (const [at, outcomes] of Object.entries(expected.retries ?? expect.unreachable()))
      expect(await retryRound(current, node, Number(at) + 1)).toEqual(outcomes);
    expect(await contents()).toEqual(expected.contents);
  }

  describe.for<Recording>(recordings)('the data of $release', (recording) => {
    const { recorded } = recording;

    it('replays from the beginning of its log with the recorded outcomes and digests', () =>
      expectToOpen(recording.copyOf(`${name}-log`), recorded[`${name}-log`]));

    it('replays from its snapshot with the recorded outcomes and digests', () =>
      expectToOpen(recording.copyOf(name), recorded[name]));

    it('is restored from a backup with its rows, events, timers and idempotency records', async () =>
      expectToOpen(await recording.restore(`${name}.backup`), { ...recorded[name], applied: {} }));
  });
});

it.for(warehouses)('bind proposes the same commands as in $release', async ({ recorded }) => {
  expect(await warehouse.proposals(current)).toEqual(recorded.proposals);
});

describe.for(catalogues)("the imports and a migration's timers of $release", (recording) => {
  const { recorded } = recording;

  it('replay with the recorded digests', async () => {
    const { node, digests, contents } = await openCatalogue(
      withoutCursorSecret,
      recording.copyOf('catalogue-log'),
    );
    closedLater(node);
    expect(await contents()).toEqual(recorded.contents);
    expect(digests).toEqual(recorded.digests);
  });

  it('finish their conversion in a cluster that is restored from a backup', async () => {
    const directory = await recording.restore('catalogue.backup');
    const { node, digests, contents } = await openCatalogue(withoutCursorSecret, directory);
    closedLater(node);
    expect(await contents()).toEqual(recorded.contents);
    expect(Object.values(digests)).toEqual(Object.values(recorded.digests).slice(-2));
  });
});

describe.for(Recording.since('0.11.0', 'bookmarks'))(
  'the cursors that $release stored in rows',
  (recording) => {
    it.for([
      ['commands', 'directory'],
      ['commands', 'backup'],
      ['writes', 'directory'],
      ['writes', 'backup'],
    ] as const)("continue their pages with `replicate: '%s'`, from a %s", async ([mode, source]) => {
      const recorded = recording.recorded[mode];
      const directory =
        source === 'backup' ? await recording.restore(`${mode}.backup`) : recording.copyOf(mode);
      const { node, desk, outcomes, contents } = await openBookmarks(current, directory, mode);
      closedLater(node);
      // If the data lacks the secret of the cursors, the leader appends one entry with it, which adds a line to the digest.
      const getsSecret = mode === 'writes' && !recorded.contents.digest.includes('#cursors');
      if (getsSecret) await expect.poll(async () => (await contents()).digest).toContain('#cursors');
      const opened = await contents();
      const digest = getsSecret ? opened.digest.replace(/#cursors .*\n/, '') : opened.digest;
      expect({ ...opened, digest }).toEqual(recorded.contents);
      const replayed = Object.entries(outcomes).slice(0, getsSecret ? -1 : undefined);
      expect(Object.fromEntries(replayed)).toEqual(source === 'backup' ? {} : recorded.outcomes);

      // The stored idempotency records answer the first two rounds, and the third turns a page.
      expect([await turnRound(desk, 1), await turnRound(desk, 2)]).toEqual(recorded.pages);
      expect(await turnRound(desk, 3)).toMatchObject(
        recorded.contents.unread.map((ids: unknown[]) => ({ ids: ids.slice(0, 3) })),
      );
    });
  },
);
