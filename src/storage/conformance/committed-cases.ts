import { sameData, sameValue } from './assertions.ts';
import type { InPlace } from './case-context.ts';
import { commands, hardStateWithTerm, positionAt, Writer } from './requests.ts';

/** Conformance cases for the optional `saveCommitted`. A storage without that method passes them. */
export function committedCases(it: InPlace): void {
  it('returns the latest committed position of each group, if it implements `saveCommitted`', async (context) => {
    const instance = await context.open();
    const [a, b] = [new Writer(await instance.openLog('a')), new Writer(await instance.openLog('b'))];
    if (a.log.saveCommitted === undefined) return;
    for (const writer of [a, b]) await writer.write({ ...hardStateWithTerm(2), entries: commands(1, 6, 2) });
    a.log.saveCommitted({ index: 3, term: 2 });
    await a.write({ entries: commands(7, 8, 2) });
    // No write follows this position, so only closing can store it.
    a.log.saveCommitted({ index: 7, term: 2 });
    const reopened = await context.reopen();
    sameData((await reopened.openLog('a')).recovered.committed, { index: 7, term: 2 });
    sameValue('`recovered.committed`', (await reopened.openLog('b')).recovered.committed, undefined);
  });

  it('keeps the committed position through reopenings, truncations and compactions', async (context) => {
    const first = new Writer(await (await context.open()).openLog('a'));
    if (first.log.saveCommitted === undefined) return;
    await first.write({ ...hardStateWithTerm(1), entries: commands(1, 6, 1) });
    first.log.saveCommitted({ index: 4, term: 1 });
    const instance = await context.reopen();
    const second = new Writer(await instance.openLog('a'));
    await second.write({ ...hardStateWithTerm(2), cutFrom: 5, entries: commands(5, 7, 2) });
    await instance.snapshots('a').write(positionAt(2, 1), [Buffer.from('state')]);
    await second.write({ floor: positionAt(2, 1) });
    sameData((await (await context.reopen()).openLog('a')).recovered.committed, { index: 4, term: 1 });
  });

  it('erases the committed position when it is wiped', async (context) => {
    const instance = await context.open();
    const old = new Writer(await instance.openLog('a'));
    if (old.log.saveCommitted === undefined) return;
    await old.write({ ...hardStateWithTerm(1), entries: commands(1, 3, 1) });
    old.log.saveCommitted({ index: 3, term: 1 });
    const wiped = await context.reopen({ forget: instance.identity.incarnation });
    // The new log has an entry with the same index and term, which is not committed.
    await new Writer(await wiped.openLog('a')).write({ ...hardStateWithTerm(1), entries: commands(1, 3, 1) });
    old.log.saveCommitted({ index: 3, term: 1 });
    sameValue(
      '`recovered.committed`',
      (await (await context.reopen()).openLog('a')).recovered.committed,
      undefined,
    );
  });
}
