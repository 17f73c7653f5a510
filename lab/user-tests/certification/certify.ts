import { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { Certification, CertificationFailure } from './certification.ts';
import { describeRecord } from './disk-model/journal.ts';
import type { StorageFactory } from './disk-model/storage-process.ts';
import type { Damage, DamageKind } from './faults/damage.ts';
import { bitFlips, largeDamages, missingFiles } from './faults/file-damages.ts';
import { asCheckFailed, CheckFailed } from './verification/check-failed.ts';
import { checkCrashRecovery, checkDamageRecovery, type Verdict } from './verification/check-recovery.ts';
import { ImageReader } from './verification/image-reader.ts';
import { Recorder, type Recording } from './verification/recording.ts';
import { describeWorkload, isUseful, type Step, steps, type Workload } from './verification/workload.ts';

export interface CertifyOptions {
  /** The random seed. The same seed makes `certify` try the same disk states. Default: 1. */
  readonly seed?: number | undefined;
  /**
   * The approximate number of disk states left by a simulated power loss on which to open the storage.
   * Default: 5000.
   */
  readonly crashStates?: number | undefined;
  /**
   * The approximate number of corrupted disks, each with a single corruption, on which to open the storage.
   * Default: 5000.
   */
  readonly damagedStates?: number | undefined;
}

interface Settings extends Required<{ [Name in keyof CertifyOptions]: number }> {
  /**
   * The storage operations (steps) that every test workload begins with. Power loss is simulated only during
   * the last of these steps and during the steps that follow.
   */
  readonly after: Workload;
}

/**
 * The maximum number of single-bit corruptions to try on the disk that a short workload leaves behind.
 * `FLIPS_OF_LONG` is the same limit for long workloads.
 */
const FLIPS_OF_SHORT = 100;
const FLIPS_OF_LONG = 400;
const LONG_STEPS = 8;
const JOURNAL_LINES = 6;

/**
 * Tests a storage implementation by opening it on disk states that power loss or a single corruption could
 * leave. After power loss, the storage must recover everything that it acknowledged, invent nothing, and
 * report no damage. After a corruption, it must either do the same, or refuse to open or report the damage.
 * See docs/reference/storage.md#certification for which states are enumerated and which are not.
 *
 * Workloads are tried in order of increasing length, so the first one that fails is minimal. Half of the
 * states are reserved for long workloads, which are generated randomly from the seed.
 *
 * @param factory - Creates the storage under test. The storage must access the disk, databases, clock and
 *   randomness only through the platform interfaces passed to the factory. The factory is called once for
 *   each simulated process that opens the storage.
 */
export function certify(factory: StorageFactory, options: CertifyOptions = {}): Promise<Certification> {
  return certifyAfter([], factory, options);
}

/**
 * Like `certify`, but starts every test workload with the storage operations in `after`. Use it to reach
 * storage states that generated workloads of a practical length would rarely reach.
 */
export function certifyAfter(
  after: Workload,
  factory: StorageFactory,
  options: CertifyOptions,
): Promise<Certification> {
  return new Certifier(factory, {
    seed: options.seed ?? 1,
    crashStates: options.crashStates ?? 5000,
    damagedStates: options.damagedStates ?? 5000,
    after,
  }).run();
}

/** Thrown to abort the certification at the first failure. */
class CertificationFailed extends Error {
  readonly failure: CertificationFailure;
  constructor(failure: CertificationFailure) {
    super(failure.found);
    this.failure = failure;
  }
}

class Certifier {
  readonly #factory: StorageFactory;
  readonly #options: Settings;
  readonly #random: SimulatedRandom;
  readonly #reader: ImageReader;
  #workloads = 0;
  readonly #crashes = { states: 0, moments: 0, completeMoments: 0 };
  #damaged = 0;
  #foundByReading = 0;
  readonly #verdicts: Partial<Record<DamageKind, Partial<Record<Verdict, number>>>> = {};

  readonly #needlessReports = new Map<string, number>();

  constructor(factory: StorageFactory, options: Settings) {
    this.#factory = factory;
    this.#options = options;
    this.#random = SimulatedRandom.fromSeed(options.seed);
    this.#reader = new ImageReader(factory, this.#random.stream('onlooker'));
  }

  async run(): Promise<Certification> {
    let failure: CertificationFailure | null = null;
    try {
      await this.#runShortWorkloads();
      await this.#runLongWorkloads();
    } catch (error) {
      if (!(error instanceof CertificationFailed)) throw error;
      failure = error.failure;
    }
    return {
      workloads: this.#workloads,
      disks: this.#reader.disks,
      crashes: this.#crashes,
      damages: {
        states: this.#damaged,
        foundByReading: this.#foundByReading,
        verdicts: this.#verdicts,
        inVain: Object.fromEntries(this.#needlessReports),
      },
      failure,
    };
  }

  async #runShortWorkloads(): Promise<void> {
    const { crashStates, damagedStates, after } = this.#options;
    for (const workload of workloadsByLength(after)) {
      const crashes = this.#crashes.states < crashStates / 2;
      const damages = this.#damaged < damagedStates / 2;
      if (!crashes && !damages) return;
      const recording = await this.#record(workload);
      if (crashes) await this.#checkCrashStates(recording);
      if (damages) await this.#checkDamagedStates(recording, FLIPS_OF_SHORT);
    }
  }

  async #runLongWorkloads(): Promise<void> {
    const { crashStates, damagedStates, after } = this.#options;
    for (let number = 1; ; number += 1) {
      const random = this.#random.stream(`workload ${number}`);
      const workload: Step[] = [...after];
      while (workload.length < after.length + LONG_STEPS) {
        const useful = steps.filter((step) => isUseful(workload, step));
        workload.push(useful[random.integer(0, useful.length)] ?? 'append');
        if (this.#crashes.states < crashStates)
          await this.#checkCrashStates(await this.#record([...workload]));
      }
      if (this.#damaged < damagedStates)
        await this.#checkDamagedStates(await this.#record(workload), FLIPS_OF_LONG);
      if (this.#crashes.states >= crashStates && this.#damaged >= damagedStates) return;
    }
  }

  async #record(workload: Workload): Promise<Recording> {
    this.#workloads += 1;
    const recording = await new Recorder(this.#factory, workload, this.#options.seed).run();
    const failure = avoidsDisk(recording) ?? recording.failure;
    if (failure === null) return recording;
    throw failed(recording, 'none; the storage was only closed, killed and reopened', failure);
  }

  async #checkCrashStates(recording: Recording): Promise<void> {
    for (const { position, states, complete, expectation } of recording.crashPoints) {
      this.#crashes.moments += 1;
      if (complete) this.#crashes.completeMoments += 1;
      for (const state of states) {
        this.#crashes.states += 1;
        try {
          checkCrashRecovery(await this.#reader.read(state.image), expectation);
        } catch (error) {
          const { length } = recording.journal;
          const fault = `power loss after disk operation ${position} of ${length} leaves: ${state.describe()}`;
          throw failed(recording, fault, asCheckFailed(error), position);
        }
      }
    }
  }

  async #checkDamagedStates(recording: Recording, flipsMax: number): Promise<void> {
    const random = this.#random.stream(`damage ${describeWorkload(recording.workload)}`);
    for (const how of ['closed', 'killed'] as const) {
      const stopped = recording[how];
      const dispensable = await this.#findDispensableFiles(recording, how);
      for (const damage of largeDamages(stopped.image, random)) {
        await this.#checkDamage(recording, how, { damage, dispensable });
      }
      const left = Math.max(0, this.#options.damagedStates - this.#damaged);
      for (const make of sample(bitFlips(stopped.image, random), Math.min(flipsMax, left), random)) {
        await this.#checkDamage(recording, how, { damage: make(), dispensable });
      }
    }
  }

  /**
   * Returns the files that the storage does not need: with any one of them deleted, it still recovers
   * everything. A storage that reports damage in such a file is safe, but takes its replica out of service
   * unnecessarily.
   */
  async #findDispensableFiles(recording: Recording, how: 'closed' | 'killed'): Promise<ReadonlySet<string>> {
    const dispensable = new Set<string>();
    for (const damage of missingFiles(recording[how].image)) {
      const verdict = await this.#checkDamage(recording, how, { damage, dispensable });
      if (verdict === 'clean') dispensable.add(damage.path);
    }
    return dispensable;
  }

  async #checkDamage(
    recording: Recording,
    how: 'closed' | 'killed',
    { damage, dispensable }: { readonly damage: Damage; readonly dispensable: ReadonlySet<string> },
  ): Promise<Verdict> {
    this.#damaged += 1;
    const { image, kind, path, description } = damage;
    try {
      const result = await this.#reader.read(image);
      if (result.isSecondOpen) this.#foundByReading += 1;
      const verdict = checkDamageRecovery(result, recording[how].expectation);
      if (verdict !== 'clean' && dispensable.has(path))
        this.#needlessReports.set(path, (this.#needlessReports.get(path) ?? 0) + 1);
      const verdicts = this.#verdicts[kind] ?? {};
      this.#verdicts[kind] = { ...verdicts, [verdict]: (verdicts[verdict] ?? 0) + 1 };
      return verdict;
    } catch (error) {
      throw failed(recording, `${description}, after the storage was ${how}`, asCheckFailed(error));
    }
  }
}

/** Every open stores its boot number. A storage that keeps it elsewhere would get no fault, and fail for a misleading reason. */
function avoidsDisk({ journal, failure }: Recording): CheckFailed | null {
  if (journal.some(({ kind }) => kind === 'write' || kind === 'database write')) return null;
  return new CheckFailed({
    expected:
      'a storage that keeps its data through the `disk` or `openDatabase` of the platform that it is given',
    found:
      'the storage does not use the simulated disk, so it cannot be certified' +
      (failure === null ? '' : `. It has also failed with ${failure.found}`),
  });
}

function failed(
  { workload, journal }: Recording,
  fault: string,
  { expected, found }: CheckFailed,
  position = journal.length,
): CertificationFailed {
  const from = Math.max(0, position - JOURNAL_LINES);
  const lines = journal
    .slice(from, position)
    .map((one, offset) => `${from + offset + 1} ${describeRecord(one)}`);
  return new CertificationFailed({
    workload: describeWorkload(workload),
    struck: fault,
    journal: lines,
    expected,
    found,
  });
}

/**
 * Yields every workload (sequence of storage operations) that starts with the steps in `after`, shortest
 * first. Steps that would have no effect are left out.
 */
function* workloadsByLength(after: Workload): Generator<Workload> {
  let ofLength: Workload[] = [after];
  while (true) {
    yield* ofLength;
    ofLength = ofLength.flatMap((before) =>
      steps.filter((step) => isUseful(before, step)).map((step) => [...before, step]),
    );
  }
}

function sample<T>(all: readonly T[], countMax: number, random: SimulatedRandom): T[] {
  if (all.length <= countMax) return [...all];
  const left = [...all];
  return Array.from({ length: countMax }, () => left.splice(random.integer(0, left.length), 1)).flat();
}
