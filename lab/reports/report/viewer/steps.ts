import { unpackLines } from '../page/packed-lines.ts';
import type { PackedSteps, TimelineData } from '../page/timeline.ts';
import { applyChanges, parseStateParts, type StateParts } from '../state-parts.ts';
import type { Span } from './span.ts';
import { unpack } from './unpack.ts';

/** One event of the run, described as `kontiki replay` prints it. */
export interface Step {
  readonly atMs: number;
  readonly replica: string;
  readonly line: string;
  /**
   * The destination and completion time of the message that this event sends, or of the disk write that it
   * starts. Null for other events.
   */
  readonly transit: Transit | null;
  /**
   * The fields of a replica's state that this event changed, as text such as `commit=7`. Null if this event
   * is not a state change.
   */
  readonly changes: string | null;
}

export interface Transit {
  /** The recipient of the message. For a disk write, the writing replica itself. */
  readonly to: string;
  readonly description: string;
  /** When the message arrived or the write became durable. Null if it never did. */
  readonly untilMs: number | null;
}

interface Block {
  readonly states: ReadonlyMap<string, StateParts>;
  readonly steps: readonly Step[];
}

/**
 * The number of decoded blocks of events to cache. The page stores the run's events in compressed blocks,
 * which are decoded on demand.
 */
const BLOCKS_CACHED = 6;

/**
 * The successively larger time distances within which the HTML report searches for recorded events around a
 * given time. The search starts small because that usually finds enough events.
 */
const SEARCH_RADII_MS = [2, 20, 200, 2_000, 20_000];
const STEPS_AROUND = 40;

/** Looks up, by time, the recorded events (steps) of the run that are embedded in the HTML report. */
export class Steps {
  readonly #blocks: TimelineData['blocks'];
  readonly #cache = new Map<number, Promise<Block>>();

  constructor({ blocks }: TimelineData) {
    this.#blocks = blocks;
  }

  /**
   * Returns how many blocks of recorded events a time span covers, as a fractional number. Blocks hold a
   * fixed number of events, so this estimates how many events are in view.
   */
  blocksCovered(span: Span): number {
    return this.#blocks
      .filter((block) => block.toMs >= span.fromMs && block.fromMs <= span.toMs)
      .reduce((sum, { fromMs, toMs }) => {
        const overlapMs = Math.min(toMs, span.toMs) - Math.max(fromMs, span.fromMs);
        return sum + Math.max(0, overlapMs) / Math.max(0.001, toMs - fromMs);
      }, 0);
  }

  /**
   * Returns the recorded events in a time span, including messages sent earlier that were still in flight.
   * Returns null if those events were omitted to limit the size of the HTML report.
   */
  async in(span: Span): Promise<readonly Step[] | null> {
    const last = this.#blockAt(span.toMs);
    const first = this.#blockAt(span.fromMs);
    const steps: Step[] = [];
    for (let at = Math.max(0, first - 1); at <= last; at += 1) {
      const block = await this.#block(at);
      if (block === null && at >= first) return null;
      for (const step of block?.steps ?? []) {
        const endMs = step.transit?.untilMs ?? step.atMs;
        if (endMs >= span.fromMs && step.atMs <= span.toMs) steps.push(step);
      }
    }
    return inOrder(steps);
  }

  /**
   * Returns the recorded events nearest to a time, widening the search until there are enough to show.
   * Returns null if they were omitted to limit the size of the HTML report.
   */
  async around(atMs: number): Promise<readonly Step[] | null> {
    let steps: readonly Step[] | null = null;
    for (const radiusMs of SEARCH_RADII_MS) {
      steps = await this.in({ fromMs: atMs - radiusMs, toMs: atMs + radiusMs });
      if (steps === null || steps.length >= STEPS_AROUND) break;
    }
    return steps;
  }

  /**
   * Returns the time of the next (`direction` 1) or previous (-1) recorded event, or null if there is none
   * near `atMs`.
   */
  async next(atMs: number, direction: 1 | -1): Promise<number | null> {
    for (const radiusMs of SEARCH_RADII_MS) {
      const [fromMs, toMs] = direction > 0 ? [atMs, atMs + radiusMs] : [atMs - radiusMs, atMs];
      const moments = ((await this.in({ fromMs, toMs })) ?? []).map((step) => step.atMs);
      const found =
        direction > 0 ? moments.find((time) => time > atMs) : moments.findLast((time) => time < atMs);
      if (found !== undefined) return found;
    }
    return null;
  }

  /**
   * Returns each replica's state after all recorded events up to `atMs`, or null if the events at that time
   * were omitted to limit the size of the HTML report.
   */
  async statesAt(atMs: number): Promise<ReadonlyMap<string, StateParts> | null> {
    const block = await this.#block(this.#blockAt(atMs));
    if (block === null) return null;
    const states = new Map(block.states);
    for (const { atMs: time, replica, changes } of block.steps) {
      if (time > atMs) break;
      if (changes !== null) states.set(replica, applyChanges(states.get(replica) ?? new Map(), changes));
    }
    return states;
  }

  #blockAt(atMs: number): number {
    const at = this.#blocks.findIndex(({ toMs }) => atMs < toMs);
    return at < 0 ? this.#blocks.length - 1 : at;
  }

  async #block(at: number): Promise<Block | null> {
    if (this.#blocks[at]?.isKept !== true) return null;
    const cached = this.#cache.get(at) ?? unpack<PackedSteps>(`steps-${at}`).then(decodeBlock);
    this.#cache.delete(at);
    this.#cache.set(at, cached);
    const [oldest] = this.#cache.keys();
    if (this.#cache.size > BLOCKS_CACHED && oldest !== undefined) this.#cache.delete(oldest);
    return cached;
  }
}

/**
 * Sorts events by time. The sort is stable, and a message's arrival is stored right after its send, so the
 * arrival stays ahead of the events that it causes at the same instant.
 */
function inOrder(steps: Step[]): Step[] {
  return steps.sort((a, b) => a.atMs - b.atMs);
}

const MESSAGE = /^(\S+) -> (\S+) (.*)$/;
const STATE = /^(\S+): (.*)$/;

function decodeBlock({ states, after, took, lines }: PackedSteps): Block {
  let atUs = 0;
  const steps: Step[] = [];
  for (const [at, line] of unpackLines(lines).entries()) {
    atUs += after[at] ?? 0;
    const tookUs = took[at] ?? 0;
    const atMs = atUs / 1000;
    const untilMs = tookUs > 0 ? (atUs + tookUs) / 1000 : null;
    const [, replica = line.split(' ')[0] ?? '', changes = null] = STATE.exec(line) ?? [];
    const [, , to = replica, description = line.slice(replica.length + 1)] = MESSAGE.exec(line) ?? [];
    const transit = tookUs === 0 ? null : { to, description, untilMs };
    steps.push({ atMs, replica, line, transit, changes });
    if (untilMs === null) continue;
    const arrived =
      to === replica ? `${replica} persisted: ${description}` : `${to} <- ${replica} ${description}`;
    steps.push({ atMs: untilMs, replica: to, line: arrived, transit: null, changes: null });
  }
  return {
    states: new Map(Object.entries(states).map(([replica, state]) => [replica, parseStateParts(state)])),
    steps: inOrder(steps),
  };
}
