import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { KeptViews } from '../../src/coordination/machine/kept-views.ts';
import { Machine } from './machine.ts';

describe('the kept revision of a listing', () => {
  /** Returns a store of the keys a to d, and a function that reads one key at a revision, or null if it is gone. */
  function store() {
    const machine = new Machine({ historyRevisions: 1 });
    const write = () => machine.put('z');
    for (const key of 'abcd') machine.put(key);
    const read = (from: string, revision: number) =>
      machine.query('range', from, 'e', 1, revision)[2]?.[1][0]?.[0] ?? null;
    return { write, read };
  }

  it('is dropped after the last page of the last listing that uses it', () => {
    const { write, read } = store();
    const revision = write();
    expect([read('', revision), read('', revision)]).toEqual(['a', 'a']);
    write();
    write();
    const readRest = () => [...'abc'].map((key) => read(`${key}\0`, revision));
    expect([readRest(), readRest(), readRest()]).toEqual([[...'bcd'], [...'bcd'], [null, null, null]]);
  });

  it('outlasts those of listings that were abandoned later', () => {
    const { write, read } = store();
    const revision = write();
    const keys = ['', 'a\0', 'b\0', 'c\0'].map((from) => {
      const key = read(from, revision);
      for (let abandoned = 0; abandoned < 400; abandoned += 1) read('', write());
      return key;
    });
    expect(keys).toEqual([...'abcd']);
  });

  it('is charged for the revisions that were undone to create it', () => {
    const keep = vi.spyOn(KeptViews.prototype, 'keep');
    onTestFinished(() => keep.mockRestore());
    const machine = new Machine({ historyRevisions: 10 });
    const [, old = 0] = [...'abcde'].map((key) => machine.put(key));
    // The second listing shares the tree of the first.
    for (const _listing of [1, 2]) machine.query('range', '', null, 1, old);
    expect(keep.mock.calls.map(([{ age }]) => age)).toEqual([3, 0]);
  });

  it('counts the tree nodes that writes have copied', () => {
    const views = new KeptViews();
    const tree = { size: 1_000_000, clone: () => tree } as never;
    for (let revision = 1; revision <= 50; revision += 1) {
      views.keep({ revision, bounds: ['', null], tree, age: 0, next: 'a' }, 0);
      for (let change = 0; change < 10_000; change += 1) views.onChanged(undefined);
    }
    expect([1, 20, 25, 50].map((revision) => views.find(revision, ['', null]) !== undefined)).toEqual([
      false,
      false,
      true,
      true,
    ]);
  });
});
