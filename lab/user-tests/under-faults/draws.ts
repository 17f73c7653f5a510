// Each case leaves out a random subset of the kinds of command, as in swarm testing. Otherwise commands that undo each other,
// such as additions and deletions, would keep every state small.
import type * as fc from 'fast-check';
import { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import { DeferredCall } from './calls/drawn-call.ts';
import type { Subject } from './instance/subject.ts';
import { type Source, sourcesOf } from './sample.ts';
import { drawPauses, type Pause } from './timers/pauses.ts';

/** The state machine under test, and the arbitraries for its calls. */
export interface Arbitraries {
  readonly subject: Subject;
  readonly commands: fc.Arbitrary<unknown>;
  /** Null if `query` is not tested. */
  readonly queries: fc.Arbitrary<unknown> | null;
}

interface DrawOptions {
  /** Whether no kind of command or pause is left out. By default, one case of three has all commands. */
  readonly hasAllKinds?: boolean;
  /** Without its bias toward small and extreme values, fast-check draws more distinct keys. */
  readonly isUnbiased?: boolean;
}

/** fast-check biases one value in so many. */
const BIAS_FACTORS = [2, 3, 4];
const ALL_KINDS_PER_MILLE = 333;
const LEFT_OUT_PER_MILLE = 500;
/** The kinds that are kept may be rare, so a command of another kind is taken after this many attempts. */
const ATTEMPTS_MAX = 30;

/** Draws the commands, queries and pauses of one case. They depend only on the seed, the name and the arbitraries. */
export class Draws {
  readonly random: SimulatedRandom;
  readonly #arbitraries: Arbitraries;
  readonly #source: Source;
  readonly #biasFactor: number | undefined;
  readonly #hasAllKinds: boolean;
  readonly #isKept = new Map<string, boolean>();
  readonly #pauses: Generator<Pause, never>;

  constructor(arbitraries: Arbitraries, seed: number, name: string, options: DrawOptions = {}) {
    const random = SimulatedRandom.fromSeed(seed).stream(name);
    this.random = random;
    this.#arbitraries = arbitraries;
    this.#source = sourcesOf(random.integer(0, 2 ** 31)).next().value;
    this.#biasFactor = options.isUnbiased ? undefined : BIAS_FACTORS[random.integer(0, BIAS_FACTORS.length)];
    this.#hasAllKinds = options.hasAllKinds ?? random.chance(ALL_KINDS_PER_MILLE);
    this.#pauses = drawPauses(random.stream('pauses'), options.hasAllKinds === true);
  }

  command(): fc.Value<unknown> {
    for (let attempt = 1; ; attempt += 1) {
      const drawn = this.#source.draw(this.#arbitraries.commands, this.#biasFactor, 'commands');
      if (this.#hasAllKinds || attempt === ATTEMPTS_MAX || this.#keeps(drawn.value)) return drawn;
    }
  }

  /** Returns none if `query` is not tested. */
  queries(count: number): fc.Value<unknown>[] {
    const { queries } = this.#arbitraries;
    if (queries === null) return [];
    return Array.from({ length: count }, () => this.#source.draw(queries, this.#biasFactor, 'queries'));
  }

  pause(): Pause {
    return this.#pauses.next().value;
  }

  /** The first kind is always kept, so that the subset is not empty. */
  #keeps(command: unknown): boolean {
    const kind = this.#arbitraries.subject.isDefined ? handlerOf(command) : kindOf(command);
    const isKept =
      this.#isKept.get(kind) ?? (this.#isKept.size === 0 || !this.random.chance(LEFT_OUT_PER_MILLE));
    this.#isKept.set(kind, isKept);
    return isKept;
  }
}

export function handlerOf(call: unknown): string {
  return call instanceof DeferredCall ? call.source.name : String(Object(call)[1]);
}

/** The kind of a hand-written command is its first field that is a string, such as its `type`, and the names of its fields. */
function kindOf(command: unknown): string {
  if (typeof command === 'string') return command;
  if (typeof command !== 'object' || command === null || ArrayBuffer.isView(command)) return '';
  const tag = Object.values(command).find((value) => typeof value === 'string');
  return `${tag} ${Array.isArray(command) ? '' : Object.keys(command)}`;
}
