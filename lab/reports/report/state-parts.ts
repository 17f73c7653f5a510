/**
 * The fields of the one-line text that `describeState` prints for a replica's Raft state, keyed by field
 * name. For example, the key `commit` maps to the text `commit=7`.
 */
export type StateParts = Map<string, string>;

const PART =
  /(?:no more )?(?:\[[^\]]*\]|silent for \S+ ms|hands over to \S+|\w+=[^\s(]*\([^)]*\)|(?:receiving|restoring) \S+|\S+)/g;
const ROLE = /^(follower|pre-candidate|candidate|leader)$/;
const REMOVED_PREFIX = 'no more ';

/**
 * Splits a replica's one-line state, as printed by `describeState`, into fields such as `commit=7`. The
 * replica id at the start of the line is dropped.
 */
export function parseStateParts(state: string): StateParts {
  return applyChanges(new Map(), state.slice(state.indexOf(' ') + 1));
}

/**
 * Returns a replica's state fields after applying `changes`, a list of added, changed and removed fields from
 * `describeChanges`, to `before`.
 */
export function applyChanges(before: StateParts, changes: string): StateParts {
  const parts = new Map(before);
  for (const part of changes.match(PART) ?? []) {
    if (part.startsWith(REMOVED_PREFIX)) parts.delete(keyOf(part.slice(REMOVED_PREFIX.length)));
    else parts.set(keyOf(part), part);
  }
  return parts;
}

/**
 * Describes the parts (such as `commit=7`) that were added, changed or removed between two descriptions of a
 * replica's state. Changes in `silent for N ms`, the countdown until the replica may vote again, are ignored.
 */
export function describeChanges(before: StateParts, now: StateParts): string {
  const changes: string[] = [];
  for (const [key, part] of now) {
    if (before.get(key) !== part && !(key === 'silent' && before.has(key))) changes.push(part);
  }
  for (const [key, part] of before) if (!now.has(key)) changes.push(`${REMOVED_PREFIX}${part}`);
  return changes.join(' ');
}

function keyOf(part: string): string {
  return ROLE.test(part) ? 'role' : (/^(\[\S+|[a-z]+)/i.exec(part)?.[0] ?? part);
}
