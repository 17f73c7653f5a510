import { deflateSync } from 'node:zlib';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import { describeObservation } from '../../../worlds/world/results/describe-observation.ts';
import { describeSent } from '../../../worlds/world/results/describe-sent.ts';
import { describeChanges, parseStateParts, type StateParts } from '../state-parts.ts';
import { packLines } from './packed-lines.ts';
import type { PackedSteps } from './timeline.ts';

/**
 * The compressed events (steps) of one time range of a run. The HTML report decodes a block only when the
 * reader views that range.
 */
export interface StepBlock {
  readonly fromMs: number;
  readonly toMs: number;
  /** The events of this block: a `PackedSteps` value, serialized as JSON and compressed with deflate. */
  readonly bytes: Uint8Array;
}

interface Step {
  readonly atUs: number;
  tookUs: number;
  readonly line: string;
}

interface OpenBlock {
  readonly fromMs: number;
  readonly states: Readonly<Record<string, string>>;
  readonly steps: Step[];
}

const STEPS_IN_BLOCK = 20_000;
/**
 * The number of most recent blocks of events that are kept uncompressed (open). A message's arrival time is
 * stored on its send event, so it can be recorded only while that event's block is still open.
 */
const OPEN_BLOCKS = 6;
const NEVER = -1;

/** Records every event of a run, described as `kontiki replay` prints it. */
export class RecordedSteps {
  readonly #closed: StepBlock[] = [];
  readonly #open: OpenBlock[] = [];
  /**
   * The recorded send and write events that still lack an end time, because the message has not arrived (it
   * may be lost) or the disk write is not yet durable. Keyed by a description of the message or write; each
   * list is oldest first.
   */
  readonly #inFlight = new Map<string, Step[]>();
  readonly #states = new Map<string, StateParts>();
  readonly #described = new Map<string, string>();
  readonly #describe: (state: RaftState) => string;

  constructor(describe: (state: RaftState) => string) {
    this.#describe = describe;
  }

  observe(world: WorldObservation): void {
    const { atMs, replica } = world;
    if (world.kind !== 'replica') {
      this.#add(atMs, describeObservation(world));
      return;
    }
    const { observation } = world;
    switch (observation.kind) {
      case 'step':
        this.#recordState(atMs, replica, this.#describe(observation.state));
        return;
      case 'sent': {
        const { to, message } = observation.envelope;
        const line = `${replica} -> ${to.id} ${describeSent(message)}`;
        this.#begin(line, this.#add(atMs, line));
        return;
      }
      case 'received': {
        const { from, message } = observation.envelope;
        const description = describeSent(message);
        // An arrival is normally stored on the matching send event. For the second copy of a duplicated
        // message that event is already used, so record the arrival as an event of its own.
        if (!this.#end(atMs, `${from.id} -> ${replica} ${description}`))
          this.#add(atMs, `${replica} <- ${from.id} ${description}`);
        return;
      }
      case 'write': {
        const { boot, sequence } = observation.write.writeId;
        this.#begin(`${replica} writes ${boot}.${sequence}`, this.#add(atMs, describeObservation(world)));
        return;
      }
      case 'persisted': {
        const { boot, sequence } = observation.writeId;
        this.#end(atMs, `${replica} writes ${boot}.${sequence}`);
        return;
      }
      default:
        this.#add(atMs, describeObservation(world));
    }
  }

  /** Ends the recording at `endMs`: compresses the remaining events, and returns all blocks of events. */
  finish(endMs: number): readonly StepBlock[] {
    while (this.#open.length > 0) this.#close(endMs);
    return this.#closed;
  }

  #add(atMs: number, line: string): Step {
    let block = this.#open.at(-1);
    if (block === undefined || block.steps.length >= STEPS_IN_BLOCK) {
      if (this.#open.length === OPEN_BLOCKS) this.#close(atMs);
      block = { fromMs: atMs, states: Object.fromEntries(this.#described), steps: [] };
      this.#open.push(block);
    }
    const step = { atUs: Math.round(atMs * 1000), tookUs: 0, line };
    block.steps.push(step);
    return step;
  }

  #recordState(atMs: number, replica: string, state: string): void {
    if (this.#described.get(replica) === state) return;
    const now = parseStateParts(state);
    const changes = describeChanges(this.#states.get(replica) ?? new Map(), now);
    this.#described.set(replica, state);
    this.#states.set(replica, now);
    if (changes !== '') this.#add(atMs, `${replica}: ${changes}`);
  }

  #begin(key: string, step: Step): void {
    step.tookUs = NEVER;
    const others = this.#inFlight.get(key);
    if (others === undefined) this.#inFlight.set(key, [step]);
    else others.push(step);
  }

  #end(atMs: number, key: string): boolean {
    const begun = this.#inFlight.get(key);
    // If several identical messages were sent, attribute the arrival to the latest one, assuming that the
    // earlier ones were lost.
    const step = begun?.pop();
    if (begun?.length === 0) this.#inFlight.delete(key);
    if (step === undefined) return false;
    // Use a duration of at least 1 µs, because the timeline draws no arrow for a message whose duration is 0.
    step.tookUs = Math.max(1, Math.round(atMs * 1000) - step.atUs);
    return true;
  }

  #close(atMs: number): void {
    const block = this.#open.shift();
    if (block === undefined) return;
    const { fromMs, states, steps } = block;
    let beforeUs = 0;
    const packed: PackedSteps = {
      states,
      after: steps.map(({ atUs }) => {
        const after = atUs - beforeUs;
        beforeUs = atUs;
        return after;
      }),
      took: steps.map(({ tookUs }) => tookUs),
      lines: packLines(steps.map(({ line }) => line)),
    };
    const toMs = this.#open[0]?.fromMs ?? atMs;
    this.#closed.push({ fromMs, toMs, bytes: deflateSync(JSON.stringify(packed)) });
  }
}
