// The ledger's mistakes with keys and ranges. The model predicts each error from a list of all rows, and the tables must agree.

import type { Tables } from '../../../../../src/definition/declaration/db.ts';
import { cell, table } from '../../../../../src/definition/declaration/tables.ts';
import { PlannedFailure } from '../plain-model.ts';

interface Tag {
  name: string | number;
  /** The key that the leader's edition gave the row. The model keeps the row under it. */
  storedAs: string | number;
  isDated: boolean;
}

const NAMES = ['ada', 'Ada', 'ADA', 'bob', 'Bob', 7, '7', '07', 8];
const ERROR = 'error';

/** The edited code ignores case, so each edition meets rows that the other has stored under another key. */
const keyOf = (name: Tag['name'], isEdited: boolean): Tag['name'] =>
  isEdited && typeof name === 'string' ? name.toLowerCase() : name;

export function carelessTables(isEdited: boolean, isModel: boolean) {
  return {
    tags: table((tag: Tag) => (isModel ? tag.storedAs : keyOf(tag.name, isEdited)), {
      day: (tag) => (tag.isDated ? (new Date(0) as never) : 0),
    }),
    /** Holds a cursor. The model has another form for it, so only the pages that follow from it are compared. */
    bookmark: cell<string | null>(null),
  };
}

export type CarelessDb = Tables<ReturnType<typeof carelessTables>>;

/** Makes one call that may be a mistake, and returns its result or `ERROR`. */
export function useTags({ tags }: CarelessDb, choice: number, isEdited: boolean, isModel: boolean): unknown {
  const name = NAMES[choice % NAMES.length] as Tag['name'];
  const key = keyOf(name, isEdited);
  const rows = tags.list();
  const stored = rows.find(({ storedAs }) => storedAs === key);
  const isMistyped = !stored && rows.some(({ storedAs }) => String(storedAs) === String(key));
  const isClaimed = rows.some((tag) => tag !== stored && keyOf(tag.name, isEdited) === key);
  const isElsewhere = !stored && isClaimed;
  const isOccupied = stored !== undefined && keyOf(stored.name, isEdited) !== key;
  const attempt = (isMistake: boolean, call: () => unknown): unknown => {
    if (isModel && isMistake) return ERROR;
    try {
      return call() ?? null;
    } catch (error) {
      if (error instanceof TypeError) return ERROR;
      throw error;
    }
  };
  const put = (isDated: boolean): unknown =>
    attempt(isMistyped || isElsewhere || isOccupied, () => {
      if (isModel && isDated) throw new PlannedFailure('handler-failed');
      tags.put({ name, storedAs: key, isDated });
    });
  const calls = [
    () => put(false),
    () => put(choice % 5 === 0),
    () => attempt(isMistyped || isElsewhere, () => tags.get(key)),
    () => attempt(isMistyped || isElsewhere, () => void tags.delete(key)),
    () => void tags.delete(rows[0]?.storedAs ?? 0),
    () => attempt(isMistyped || isClaimed || isOccupied, () => tags.count({ prefix: [key] as never })),
    () => attempt(true, () => tags.list((choice % 2 === 0 ? { to: undefined } : { prefix: 'a' }) as never)),
  ];
  return calls[choice % calls.length]?.() ?? null;
}
