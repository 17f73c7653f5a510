// Random commands spread their rows evenly, so no parent gets many children, and a cascade that deletes only one page passes. A burst
// repeats one command of a definition while one random number of its input stays fixed, which is often the parent's key. Every
// command then runs with that number. The arbitraries still make each input, so none is invalid.
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { type Arbitraries, handlerOf } from '../draws.ts';
import { internalsOf, type UntypedStateMachine } from '../instance/untyped-machine.ts';
import { type Source, sourcesOf } from '../sample.ts';
import { NO_PAUSE, type Pause } from '../timers/pauses.ts';

/** A burst ends when it has added this many rows, which is more than the usual page of 100. */
const BURST_ROWS = 110;
/** A burst is given up after this many commands in a row have added nothing. */
const FRUITLESS_MAX = 8;
/** Each command gets a burst for this many of its input's numbers. */
const PINS_MAX = 3;
/** All bursts together have about this many commands at most, so that most of a large state is left to the stretches. */
const COMMANDS_MAX = 2000;
/** The commands and their numbers are learned from this many draws. */
const SAMPLES = 200;

/** The third element is true for a command that may delete the rows of a burst. */
export type GrowthStep = readonly [command: unknown, pause: Pause, endsBurst?: boolean];

/** One number of an input. See `Steering`. */
interface Pin {
  readonly range: string;
  readonly occurrence: number;
  readonly value: number;
}

/** Returns 0 for a hand-written state machine. */
export function rowCountOf(machine: UntypedStateMachine): number {
  const stores = internalsOf(machine)?.database.filled() ?? [];
  return stores.reduce((sum, { size, isInternal }) => sum + (isInternal ? 0 : size), 0);
}

/** Yields the commands of all bursts. Pass `next` the number of rows that the state has. */
export function* drawBursts(arbitraries: Arbitraries, seed: number): Generator<GrowthStep, void, number> {
  const random = SimulatedRandom.fromSeed(seed).stream('bursts');
  const source = sourcesOf(random.integer(0, 2 ** 31)).next().value;
  const bursts = new Bursts(arbitraries, source);
  for (const [name, pin] of bursts.plan()) if (bursts.commands < COMMANDS_MAX) yield* bursts.run(name, pin);
}

class Bursts {
  commands = 0;
  readonly #arbitraries: Arbitraries;
  readonly #source: Source;
  /** The numbers of one input of each command. */
  readonly #numbers = new Map<string, Pin[]>();

  constructor(arbitraries: Arbitraries, source: Source) {
    this.#arbitraries = arbitraries;
    this.#source = source;
    for (let count = 0; count < SAMPLES; count += 1) {
      const numbers: Pin[] = [];
      source.steering = (range, occurrence, value) => {
        if (occurrence < PINS_MAX) numbers.push({ range, occurrence, value });
        return value;
      };
      this.#numbers.getOrInsert(handlerOf(source.draw(arbitraries.commands, undefined).value), numbers);
    }
  }

  /** A parent's key occurs in several commands, so the ranges that the most commands share come first. */
  plan(): (readonly [name: string, pin: Pin])[] {
    const inputs = [...this.#numbers.values()];
    const sharing = ({ range }: Pin): number =>
      inputs.filter((numbers) => numbers.some((other) => other.range === range)).length;
    return [...this.#numbers]
      .flatMap(([name, numbers]) =>
        numbers
          .toSorted((a, b) => sharing(b) - sharing(a) || a.occurrence - b.occurrence)
          .slice(0, PINS_MAX)
          .map((pin, rank) => ({ name, pin, rank })),
      )
      .sort((a, b) => a.rank - b.rank)
      .map(({ name, pin }) => [name, pin]);
  }

  *run(name: string, pin: Pin): Generator<GrowthStep, void, number> {
    const others = [...this.#numbers.keys()].filter((other) => other !== name);
    let rows = yield this.#step(name, pin);
    let added = 0;
    for (let fruitless = 0; added < BURST_ROWS && fruitless < FRUITLESS_MAX + others.length;) {
      const after = yield this.#step(name, pin);
      [added, fruitless, rows] = [added + after - rows, after > rows ? 0 : fruitless + 1, after];
      // The parent may not exist yet, and one of the other commands creates it.
      const other = added === 0 ? others[fruitless - 1] : undefined;
      if (other !== undefined) rows = yield this.#step(other, pin, true);
    }
    if (added > FRUITLESS_MAX) for (const other of others) yield this.#step(other, pin, true, true);
  }

  /** @param isOther - Whether this is not the burst's own command. Its first number from the range is then fixed. */
  #step(name: string, pin: Pin, isOther = false, endsBurst = false): GrowthStep {
    this.commands += 1;
    const draw = (): unknown => {
      // A schema may refuse the fixed number. The input that is drawn again must then be free.
      let isUsed = false;
      this.#source.steering = (range, occurrence, value) => {
        if (isUsed || range !== pin.range || occurrence !== (isOther ? 0 : pin.occurrence)) return value;
        isUsed = true;
        return pin.value;
      };
      return this.#source.draw(this.#arbitraries.commands, undefined).value;
    };
    let command = draw();
    for (let count = 1; count < SAMPLES && handlerOf(command) !== name; count += 1) command = draw();
    // No time passes, so that no timer deletes the rows.
    return [command, NO_PAUSE, endsBurst];
  }
}
