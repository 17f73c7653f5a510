import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import {
  type DiskModel,
  imageOf,
  type ModelFolder,
  type ModelNode,
  type NameChange,
} from '../disk-model/disk-model.ts';
import type { Image } from '../disk-model/image.ts';
import { describeRecord } from '../disk-model/journal.ts';
import type { ModelFile } from '../disk-model/model-file.ts';
import { everySubsetOf, outcomesOf } from './torn-write.ts';

export interface CrashState {
  readonly image: Image;
  /**
   * Describes, for each change that was unsynced when power was lost, whether it survived in this disk state.
   */
  describe(): string;
}

export interface CrashStates {
  readonly states: readonly CrashState[];
  /** True if `states` lists every disk state that the power loss could leave, false if it is a sample. */
  readonly complete: boolean;
}

/**
 * If a folder has at most this many unsynced creates, removes and renames, every subset of them is tried as
 * the set that survives a power loss.
 */
const EVERY_SUBSET_UP_TO = 4;
/**
 * The maximum number of different contents to try for one file with unsynced writes, for one simulated power
 * loss.
 */
const CONTENTS_MAX = 48;

/**
 * The alternatives for what survives a power loss in one file, folder or database, chosen independently of
 * the others. The first alternative keeps none of its unsynced changes, and the last keeps all of them.
 */
interface Decision {
  readonly choices: number;
  describe(choice: number): string;
}

/**
 * Enumerates the disk states that a power loss could leave now. All synced data survives. In each file, any
 * subset of the unsynced writes may survive, complete or torn. In each folder, any subset of the unsynced
 * directory changes may survive, because file systems reorder them. In each database, a prefix of the
 * unsynced batches survives. If there are more than `statesMax` states, a sample is returned: nothing kept,
 * everything kept, each single item lost or kept, and then random combinations.
 */
export function crashStates(model: DiskModel, random: SimulatedRandom, statesMax: number): CrashStates {
  const files = [...model.unsyncedFiles].map((file) => new FileDecision(file, random));
  const names = nameDecisions(model);
  const databases = new Map<string, Decision>();
  for (const [path, { unsynced }] of model.databases)
    if (unsynced > 0) databases.set(path, databaseDecision(path, unsynced));
  const decisions: Decision[] = [...files, ...names, ...databases.values()];
  const vectors = choicesOf(decisions, random, statesMax);
  const states = vectors.map((vector): CrashState => {
    const choiceOf = new Map(decisions.map((decision, position) => [decision, vector[position] ?? 0]));
    const contents = new Map(files.map((file) => [file.file, file.contents[choiceOf.get(file) ?? 0]]));
    const overlay = new Map<ModelFolder, Map<string, ModelNode>>();
    const happened = names.flatMap((decision) => decision.happened(choiceOf.get(decision) ?? 0));
    for (const { steps } of happened.sort((a, b) => a.number - b.number)) {
      for (const { folder, name, node } of steps) {
        const entries = overlay.getOrInsertComputed(folder, () => new Map(folder.durable));
        if (node === null) entries.delete(name);
        else entries.set(name, node);
      }
    }
    const image = imageOf({
      folder: model.root,
      namesOf: (folder) => overlay.get(folder) ?? folder.durable,
      bytesOf: (file) => contents.get(file) ?? file.durable,
      databases: [...model.databases].map(([path, database]) => {
        const decision = databases.get(path);
        return [path, database.image(decision === undefined ? 0 : (choiceOf.get(decision) ?? 0))];
      }),
    });
    return { image, describe: () => describe(decisions, vector) };
  });
  return { states, complete: vectors.length === productOf(decisions) };
}

/**
 * Returns every way to pick one alternative from each decision, as arrays of the picked positions. If there
 * are more than `statesMax` ways, returns a sample without duplicates.
 */
function choicesOf(
  decisions: readonly Decision[],
  random: SimulatedRandom,
  statesMax: number,
): readonly (readonly number[])[] {
  if (productOf(decisions) <= statesMax) {
    return decisions.reduce<number[][]>(
      (vectors, { choices }) =>
        vectors.flatMap((vector) => Array.from({ length: choices }, (_, choice) => [...vector, choice])),
      [[]],
    );
  }
  const vectors = new Map<string, readonly number[]>();
  const add = (vector: readonly number[]): void => {
    if (vectors.size < statesMax) vectors.set(vector.join(), vector);
  };
  const [none, all] = [decisions.map(() => 0), decisions.map(({ choices }) => choices - 1)];
  for (const base of [none, all]) add(base);
  for (const base of [none, all]) {
    for (const [position, { choices }] of decisions.entries()) {
      for (let choice = 0; choice < choices; choice += 1) add(base.with(position, choice));
    }
  }
  for (let tries = 0; vectors.size < statesMax && tries < 2 * statesMax; tries += 1) {
    add(decisions.map(({ choices }) => random.integer(0, choices)));
  }
  return [...vectors.values()];
}

function productOf(decisions: readonly Decision[]): number {
  return decisions.reduce((product, { choices }) => product * choices, 1);
}

function describe(decisions: readonly Decision[], vector: readonly number[]): string {
  if (decisions.length === 0) return 'everything was synced';
  return decisions.map((decision, position) => decision.describe(vector[position] ?? 0)).join('; ');
}

class FileDecision implements Decision {
  readonly file: ModelFile;
  readonly contents: readonly Uint8Array[];
  /**
   * The file's synced bytes at the moment of the simulated power loss; `#cached` also includes its unsynced
   * writes. Both are saved here because the workload goes on to change the file.
   */
  readonly #durable: Uint8Array;
  readonly #cached: Uint8Array;

  constructor(file: ModelFile, random: SimulatedRandom) {
    this.file = file;
    this.#durable = file.durable;
    this.#cached = file.cached;
    let contents = [file.durable];
    for (const change of file.unsynced) {
      contents = distinct(contents.flatMap((bytes) => outcomesOf(bytes, change)));
      contents = sample(contents, file.cached, random);
    }
    // The last of a file's possible contents after a power loss must be the one with every unsynced write
    // (`file.cached`), because `Decision` requires that order. Put it last and remove its duplicates.
    this.contents = [...contents.filter((bytes) => !isSame(bytes, file.cached)), file.cached];
  }

  get choices(): number {
    return this.contents.length;
  }

  describe(choice: number): string {
    const { path } = this.file;
    const bytes = this.contents[choice];
    if (bytes === this.#cached) return `${path} as written`;
    if (bytes === undefined || bytes === this.#durable) return `${path} without its unsynced writes`;
    return `${path} torn: ${bytes.length} of ${this.#cached.length} bytes, ${differences(bytes, this.#cached)}`;
  }
}

class NameDecision implements Decision {
  readonly #changes: readonly NameChange[];
  readonly #subsets: readonly (readonly number[])[];

  constructor(changes: readonly NameChange[]) {
    this.#changes = changes;
    this.#subsets = subsetsOf(changes.length);
  }

  get choices(): number {
    return this.#subsets.length;
  }

  happened(choice: number): NameChange[] {
    return (this.#subsets[choice] ?? []).flatMap((position) => this.#changes[position] ?? []);
  }

  describe(choice: number): string {
    const happened = this.happened(choice);
    return this.#changes
      .map(
        (change) =>
          `'${describeRecord(change.record)}' ${happened.includes(change) ? 'happened' : 'did not happen'}`,
      )
      .join('; ');
  }
}

/**
 * Returns the alternatives for a database after a power loss: any number of its unsynced write batches
 * survives, from none to all.
 */
function databaseDecision(path: string, unsynced: number): Decision {
  return {
    choices: unsynced + 1,
    describe: (choice) => `database ${path} with ${choice} of its ${unsynced} unsynced batches`,
  };
}

function nameDecisions({ unsyncedNames }: DiskModel): NameDecision[] {
  const byFolder = new Map<ModelFolder | undefined, NameChange[]>();
  for (const change of unsyncedNames) {
    const folder = change.steps[0]?.folder;
    byFolder.set(folder, [...(byFolder.get(folder) ?? []), change]);
  }
  return [...byFolder.values()].map((changes) => new NameDecision(changes));
}

/**
 * Returns subsets of the positions 0 to `count - 1`, starting with the empty set and ending with the full
 * set. For a large count, only the prefixes and the subsets that lack one position are returned.
 */
function subsetsOf(count: number): number[][] {
  const positions = Array.from({ length: count }, (_, position) => position);
  if (count <= EVERY_SUBSET_UP_TO) return everySubsetOf(positions);
  const prefixes = Array.from({ length: count }, (_, length) => positions.slice(0, length));
  const lackOne = positions.slice(0, -1).map((lost) => positions.filter((position) => position !== lost));
  return [...prefixes, ...lackOne, positions];
}

function distinct(contents: readonly Uint8Array[]): Uint8Array[] {
  const seen = new Map<string, Uint8Array>();
  for (const bytes of contents) {
    const key = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
    if (!seen.has(key)) seen.set(key, bytes);
  }
  return [...seen.values()];
}

function sample(contents: Uint8Array[], complete: Uint8Array, random: SimulatedRandom): Uint8Array[] {
  if (contents.length <= CONTENTS_MAX) return contents;
  const kept = contents.filter((bytes, position) => position === 0 || isSame(bytes, complete));
  const others = contents.filter((bytes) => !kept.includes(bytes));
  while (kept.length < CONTENTS_MAX && others.length > 0) {
    kept.push(...others.splice(random.integer(0, others.length), 1));
  }
  return kept;
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || (a.length === b.length && Buffer.compare(a, b) === 0);
}

function differences(bytes: Uint8Array, complete: Uint8Array): string {
  const positions = [...complete.keys()].filter((at) => bytes[at] !== complete[at]);
  const [first, last] = [positions[0], positions.at(-1)];
  return first === undefined ? 'nothing differs' : `bytes ${first} to ${last} differ`;
}
