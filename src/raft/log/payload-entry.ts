import type { CommandEntry, Index, SessionEntry, Term } from './entry.ts';

type PayloadEntry = CommandEntry | SessionEntry;
type Kind = PayloadEntry['kind'];

/**
 * A plain object, as `{ kind, index, term, payload }` is; but no literal makes it (docs/decisions/0021). V8 watches what each literal
 * makes, and if those that it saw were still under way at a collection of garbage, it takes all later ones for long-lived. They are
 * then let go only by the thorough collection, and so are their payloads, for as long as the process runs.
 */
export function payloadEntry(kind: Kind, index: Index, term: Term, payload: Uint8Array): PayloadEntry {
  return new Plain(kind, index, term, payload);
}

function fill(
  this: Record<string, unknown>,
  kind: Kind,
  index: Index,
  term: Term,
  payload: Uint8Array,
): void {
  this.kind = kind;
  this.index = index;
  this.term = term;
  this.payload = payload;
}
// A class cannot have this one.
fill.prototype = Object.prototype;

const Plain = fill as unknown as new (...fields: Parameters<typeof fill>) => PayloadEntry;
