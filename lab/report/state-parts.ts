/**
 * A replica's state description, split into its parts and keyed by topic: for example, `commit` maps to
 * `commit=7`.
 */
export type StateParts = Map<string, string>;

const PART =
  /(?:no more )?(?:\[[^\]]*\]|silent for \S+ ms|hands over to \S+|\w+=[^\s(]*\([^)]*\)|(?:receiving|restoring) \S+|\S+)/g;
const ROLE = /^(follower|pre-candidate|candidate|leader)$/;
const GONE = 'no more ';

/** Splits the output of `describeState`, which starts with the replica's id, into its parts. */
export function partsOf(state: string): StateParts {
  return changed(new Map(), state.slice(state.indexOf(' ') + 1));
}

/** Returns the state that results from applying the output of `describeChanges` to `before`. */
export function changed(before: StateParts, news: string): StateParts {
  const parts = new Map(before);
  for (const part of news.match(PART) ?? []) {
    if (part.startsWith(GONE)) parts.delete(subjectOf(part.slice(GONE.length)));
    else parts.set(subjectOf(part), part);
  }
  return parts;
}

/**
 * Describes the parts that were added, changed or removed between two states. The countdown of an ongoing
 * `silent for` part is ignored.
 */
export function newsOf(before: StateParts, now: StateParts): string {
  const news: string[] = [];
  for (const [subject, part] of now) {
    if (before.get(subject) !== part && !(subject === 'silent' && before.has(subject))) news.push(part);
  }
  for (const [subject, part] of before) if (!now.has(subject)) news.push(`${GONE}${part}`);
  return news.join(' ');
}

function subjectOf(part: string): string {
  return ROLE.test(part) ? 'role' : (/^(\[\S+|[a-z]+)/i.exec(part)?.[0] ?? part);
}
