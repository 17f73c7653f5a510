import type { AddOptions } from '../../../../src/definition/declaration/queue.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import type { Job, Step } from './depot.ts';
import type { QueueHistory } from './queue-history.ts';

export const TASK_GROUPS = ['a', 'a/b'];
export const DELAY_MS_MAX = 1500;
/** No retry waits this long, so the queue must know that the date is a user's. */
const HOUR_MS = 3_600_000;
/** Some tasks share these ids, also between groups. */
const IDS = ['k1', 'k2', 'k3'];
/** A task may take a quarter of `commandBytesMax`, and its other fields take less than this. */
const FIELDS_BYTES = 240;

/** Draws what the producer, the attempts and the operator do to the queue. */
export class StepSource {
  readonly #run: SimulatedRun;
  readonly #history: QueueHistory;
  readonly #random: SimulatedRandom;
  readonly #killsPerMille: number;
  readonly #groupsPerMille: number;
  #serial = 0;

  constructor(run: SimulatedRun, history: QueueHistory, random: SimulatedRandom) {
    this.#run = run;
    this.#history = history;
    this.#random = random;
    this.#killsPerMille = pick(random, [0, 0, 50]);
    this.#groupsPerMille = pick(random, [300, 800]);
  }

  /** The date of a caller whose clock is right. */
  get dateMs(): number {
    const { cluster } = this.#run;
    return Math.floor(
      pick(
        this.#random,
        cluster.bootstrapIds.map((id) => cluster.machine(id).clock.wallMs),
      ),
    );
  }

  serial(): number {
    this.#serial += 1;
    return this.#serial;
  }

  job(): Job {
    const random = this.#random;
    const commandBytes = this.#run.scenario.workload.queues?.commandBytes;
    const paddingMax = commandBytes === undefined ? 100 : commandBytes / 4 - FIELDS_BYTES;
    return {
      serial: this.serial(),
      kind: random.chance(this.#killsPerMille) ? 'kills' : random.chance(50) ? 'fails' : 'plain',
      padding: 'x'.repeat(random.chance(300) ? paddingMax : 0),
    };
  }

  /** Returns the id of a waiting, running or dead task, or one that tasks share. */
  id(): string {
    const state = pick(this.#random, ['waiting', 'running', 'running', 'dead', 'any']);
    const tasks = [...this.#history.rows.values()].filter((row) => row.state === state);
    return pick(this.#random, tasks.length === 0 ? IDS : tasks.map(({ id }) => id));
  }

  /** A task that is added again mostly keeps its group. */
  options(id: string | undefined): AddOptions {
    const random = this.#random;
    const stored = id === undefined || random.chance(200) ? undefined : this.#history.rows.get(id);
    const drawn = random.chance(this.#groupsPerMille) ? pick(random, TASK_GROUPS) : undefined;
    const group = stored === undefined ? drawn : stored.group;
    const delayMs = random.integer(-100, DELAY_MS_MAX);
    const when = random.chance(500) ? delayMs : new Date(this.dateMs + delayMs);
    return { ...(id && { id }), ...(group && { group }), ...(random.chance(250) && { when }) };
  }

  add(id = this.#random.chance(300) ? this.id() : undefined): Step {
    return { do: 'add', job: this.job(), options: this.options(id) };
  }

  /** Returns a step other than `add`, for a command that comes through no task. */
  intervention(): Step {
    const random = this.#random;
    if (random.chance(20)) return { do: 'clear' };
    const limits = this.#history.model.settings.ordered ? [0, 1] : [0, 1, 2, 3];
    const limit = random.chance(400) ? undefined : pick(random, limits);
    if (random.chance(200)) return { do: 'limit', group: pick(random, TASK_GROUPS), limit };
    return random.chance(350) ? { do: 'delete', id: this.id() } : this.#put(this.id());
  }

  /** Returns the steps of a command in the middle of an attempt. */
  within(id: string): Step[] {
    const random = this.#random;
    if (random.chance(700)) return [];
    return [random.chance(600) ? this.add(id) : this.add()];
  }

  /** Returns the steps of a command with which a task ends its own attempt. */
  ending(id: string): Step[] {
    const random = this.#random;
    if (random.chance(10)) return [{ do: 'clear' }];
    const first: Step = random.chance(650) ? { do: 'delete', id } : this.#put(id);
    return random.chance(300) ? [first, this.add(id)] : [first];
  }

  #put(id: string): Step {
    const delayMs = this.#random.chance(150) ? HOUR_MS : this.#random.integer(1, DELAY_MS_MAX);
    const postponed = { state: 'waiting', delayMs } as const;
    const change = pick(this.#random, [
      postponed,
      postponed,
      { state: 'waiting' },
      { state: 'dead' },
      {},
    ] as const);
    return { do: 'put', id, ...change };
  }
}
