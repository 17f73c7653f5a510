// The body of a host heartbeat is the JSON text `[led, followed]`, where both are lists of `[group, term,
// index]`. Every heartbeat carries the complete lists, but usually few entries have changed. The sender
// therefore spreads the entries over a fixed number of lines, and both sides process only the lines that
// changed. The line breaks are ordinary JSON whitespace.
import type { GroupId, NodeId } from '../raft/identity.ts';
import { type IdleState, isSameIdleState } from '../raft/quiescence.ts';

export type QuiescentGroups = ReadonlyMap<GroupId, IdleState>;

/** The content of a heartbeat from one host to another. */
export interface HostHeartbeatBody {
  /**
   * The idle groups that the sender leads, whose own Raft heartbeats it has suspended (quiescence) or
   * proposes to suspend.
   */
  readonly led: QuiescentGroups;
  /**
   * The idle groups in which the sender follows the receiver and has agreed to do without Raft heartbeats
   * (quiescence).
   */
  readonly followed: QuiescentGroups;
}

type Field = keyof HostHeartbeatBody;

const FIELDS = ['led', 'followed'] as const;
const LINES_MAX = 128;
const START = '[[\n';
const BETWEEN_LINES = ',\n';
const BETWEEN_LISTS = '\n],[\n';
const END = '\n]]';

interface OutgoingLine {
  readonly groups: Map<GroupId, IdleState>;
  /** The encoded entries, or null if they have changed since they were last encoded. */
  text: string | null;
}

interface OutgoingHeartbeat extends Record<Field, Map<number, OutgoingLine>> {
  body: Uint8Array | null;
}

/** The idle groups that this host lists to each other host. */
export class OutgoingHeartbeats {
  readonly #heartbeats = new Map<NodeId, OutgoingHeartbeat>();

  /** Returns the hosts to which at least one group is listed. */
  hosts(): Iterable<NodeId> {
    return this.#heartbeats.keys();
  }

  has(host: NodeId): boolean {
    return this.#heartbeats.has(host);
  }

  list(host: NodeId, field: Field, group: GroupId, still: IdleState): void {
    const heartbeat = this.#heartbeats.get(host) ?? newHeartbeat();
    const at = lineOf(group);
    const groups = heartbeat[field].get(at)?.groups ?? new Map<GroupId, IdleState>();
    heartbeat[field].set(at, { groups: groups.set(group, still), text: null });
    heartbeat.body = null;
    this.#heartbeats.set(host, heartbeat);
  }

  unlist(host: NodeId, field: Field, group: GroupId): void {
    const heartbeat = this.#heartbeats.get(host);
    const at = lineOf(group);
    const line = heartbeat?.[field].get(at);
    if (heartbeat === undefined || !line?.groups.delete(group)) return;
    line.text = null;
    heartbeat.body = null;
    if (line.groups.size === 0) heartbeat[field].delete(at);
    if (heartbeat.led.size + heartbeat.followed.size === 0) this.#heartbeats.delete(host);
  }

  bodyFor(host: NodeId): Uint8Array {
    const heartbeat = this.#heartbeats.get(host) ?? newHeartbeat();
    const listOf = (field: Field): string => [...heartbeat[field].values()].map(textOf).join(BETWEEN_LINES);
    heartbeat.body ??= Buffer.from(START + FIELDS.map(listOf).join(BETWEEN_LISTS) + END);
    return heartbeat.body;
  }
}

/** The idle groups that one other host listed in its latest heartbeat. */
export class IncomingHeartbeat implements HostHeartbeatBody {
  readonly led = new Map<GroupId, IdleState>();
  readonly followed = new Map<GroupId, IdleState>();
  #body: Buffer | null = null;
  /** The content of each line of the body, keyed by the text that `splitBody` returns for it. */
  #lines = new Map<string, HostHeartbeatBody>();

  /**
   * Replaces the lists with those in `body`.
   *
   * @returns The groups that are no longer listed at the same log position. Null if the body is malformed, in
   *   which case the lists stay as they were.
   */
  update(body: Uint8Array): GroupId[] | null {
    if (this.#body?.equals(body)) return [];
    // Copy the bytes, because they are a view into a larger buffer, which the view would keep alive.
    const copy = Buffer.from(body);
    const lines = new Map<string, HostHeartbeatBody>();
    try {
      for (const text of splitBody(copy.toString()))
        lines.set(text, this.#lines.get(text) ?? parseBody(text));
    } catch {
      return null;
    }
    const removed = [...this.#lines].filter(([text]) => !lines.has(text));
    const added = [...lines].filter(([text]) => !this.#lines.has(text));
    this.#body = copy;
    this.#lines = lines;
    const unlisted: GroupId[] = [];
    for (const field of FIELDS) {
      const listed = this[field];
      const before = removed.flatMap(([, line]) => [...line[field]]);
      for (const [group] of before) listed.delete(group);
      for (const [, line] of added) for (const [group, still] of line[field]) listed.set(group, still);
      for (const [group, still] of before)
        if (!isSameIdleState(listed.get(group), still)) unlisted.push(group);
    }
    return unlisted;
  }
}

function newHeartbeat(): OutgoingHeartbeat {
  return { led: new Map(), followed: new Map(), body: null };
}

function lineOf(group: GroupId): number {
  let hash = 0;
  for (let at = 0; at < group.length; at += 1) hash = (hash * 31 + group.charCodeAt(at)) % LINES_MAX;
  return hash;
}

function textOf(line: OutgoingLine): string {
  line.text ??= JSON.stringify(
    [...line.groups].map(([group, { term, index }]) => [group, term, index]),
  ).slice(1, -1);
  return line.text;
}

/** Returns each line of a body as a complete body of its own. A body without lines is returned whole. */
function splitBody(text: string): string[] {
  const hasLines = text.startsWith(START) && text.endsWith(END);
  const lists = hasLines ? text.slice(START.length, -END.length).split(BETWEEN_LISTS) : [];
  const [led, followed] = lists.map((list) => list.split(BETWEEN_LINES));
  if (led === undefined || followed === undefined || lists.length > 2) return [text];
  return [...led.map((line) => `[[${line}],[]]`), ...followed.map((line) => `[[],[${line}]]`)];
}

/** @throws if the text is malformed. */
function parseBody(text: string): HostHeartbeatBody {
  const [led, followed] = JSON.parse(text);
  return { led: parseGroups(led), followed: parseGroups(followed) };
}

function parseGroups(listed: readonly unknown[]): QuiescentGroups {
  return new Map(
    listed.map((one) => {
      const [group, term, index] = one as readonly unknown[];
      if (typeof group !== 'string' || !Number.isSafeInteger(term) || !Number.isSafeInteger(index))
        throw new TypeError('malformed group in a host heartbeat');
      return [group, { term: term as number, index: index as number }];
    }),
  );
}
