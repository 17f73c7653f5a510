import { crc32 } from '../../../../src/platform/bytes/checksum.ts';
import type { GroupId } from '../../../../src/raft/identity.ts';
import type { LogStorage, StorageInstance } from '../../../../src/storage/contract.ts';
import { StorageFailed, StorageRefused } from '../../../../src/storage/errors.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { DiskModel } from '../disk-model/disk-model.ts';
import { type DatabaseImage, type Image, imageKey } from '../disk-model/image.ts';
import { type StorageFactory, StorageProcess } from '../disk-model/storage-process.ts';
import { asCheckFailed, CheckFailed } from './check-failed.ts';
import { checkIntact } from './check-recovery.ts';
import { appendTo } from './content.ts';
import {
  acknowledged,
  type Expectation,
  emptyExpectation,
  submitted,
  withGroup,
  withRecoveredLog,
} from './expectation.ts';
import { type OpenResult, type RecoveredState, readRecoveredState } from './recovered-state.ts';

const CACHE_SIZE_MAX = 5000;
/**
 * The ways to end the simulated process after it has made one more write to a recovered storage, to test that
 * this write survives. A hash of the disk image selects one of them.
 */
const endings = ['closed', 'killed', 'cut off from power'] as const;

/**
 * Opens the storage under test on disk images (copies of a disk's content) and reads back its state. The
 * result depends only on the image, and power loss at different moments often leaves the same image, so
 * results are cached.
 */
export class ImageReader {
  readonly #factory: StorageFactory;
  readonly #random: SimulatedRandom;
  readonly #results = new Map<string, OpenResult>();
  /**
   * Caches, by disk content, the results of reopening a recovered storage after one more entry was appended
   * to each of its logs as a test.
   */
  readonly #reopened = new Map<string, Pick<OpenResult, 'recovered' | 'error'>>();
  #disks = 0;

  constructor(factory: StorageFactory, random: SimulatedRandom) {
    this.#factory = factory;
    this.#random = random;
  }

  /**
   * The number of disk images on which the storage has been opened so far, not counting those whose result
   * came from the cache.
   */
  get disks(): number {
    return this.#disks;
  }

  async read(image: Image): Promise<OpenResult> {
    const key = imageKey(image);
    let result = this.#results.get(key);
    if (result === undefined) {
      this.#disks += 1;
      result = await this.#open(image, crc32(Buffer.from(key)) % endings.length);
      addToCache(this.#results, key, result);
    }
    return result;
  }

  async #open(image: Image, ending: number): Promise<OpenResult> {
    const model = new DiskModel(image);
    const result = await this.#openOn(model, image, ending);
    // A storage may open normally and detect corruption only when it reads the data. It must then report that
    // corruption the next time it is opened, so open it again.
    if (!(result.error instanceof StorageFailed)) return { ...result, isSecondOpen: false };
    const left = model.image();
    return { ...(await this.#openOn(new DiskModel(left), left, ending)), isSecondOpen: true };
  }

  /**
   * Opens the storage on `model` and reads its state. If no log reports damage, also tests one further write.
   *
   * @param image - The content of `model` before the storage is opened on it.
   */
  async #openOn(model: DiskModel, image: Image, ending: number): Promise<Omit<OpenResult, 'isSecondOpen'>> {
    const storageProcess = new StorageProcess(this.#factory, model, this.#random);
    try {
      const instance = await storageProcess.open();
      const { recovered, logs } = await readRecoveredState(storageProcess, instance);
      const isDamaged = [...recovered.groups.values()].some(({ damage }) => damage !== null);
      const opened = { model, storageProcess, instance, recovered, logs };
      const followUpFailure = isDamaged ? null : await this.#writeAndReopen(opened, ending);
      return { recovered, error: null, followUpFailure, replacement: null };
    } catch (error) {
      const isReplaced = error instanceof StorageRefused && error.lostPromises !== null;
      const replacement = isReplaced ? await this.#openWithQuarantine(image, ending) : null;
      return { recovered: null, error, followUpFailure: null, replacement };
    } finally {
      storageProcess.kill();
    }
  }

  /**
   * Opens the storage on this disk image with the option to quarantine, that is, to move unusable data aside
   * and start empty. Checks that none of the old data is deleted.
   */
  async #openWithQuarantine(image: Image, ending: number): Promise<OpenResult['replacement']> {
    const model = new DiskModel(image);
    const storageProcess = new StorageProcess(this.#factory, model, this.#random);
    try {
      const instance = await storageProcess.open({ putAside: true });
      const { recovered, logs } = await readRecoveredState(storageProcess, instance);
      const lost = findLostData(image, model.image());
      const followUpFailure =
        lost ?? (await this.#writeAndReopen({ model, storageProcess, instance, recovered, logs }, ending));
      return { recovered, error: null, isSecondOpen: false, followUpFailure };
    } catch (error) {
      return { recovered: null, error, isSecondOpen: false, followUpFailure: null };
    } finally {
      storageProcess.kill();
    }
  }

  /**
   * Appends one entry to each log, ends the process, and checks that a new process recovers exactly that
   * state. Returns the failure, or null.
   */
  async #writeAndReopen(opened: Opened, ending: number): Promise<CheckFailed | null> {
    const { model, storageProcess, instance, recovered, logs } = opened;
    const how = endings[ending] ?? 'killed';
    try {
      let expectation = expectExactly(recovered);
      for (const [group, log] of logs) {
        const state = recovered.groups.get(group)?.log;
        if (state === undefined) continue;
        const writeId = { boot: recovered.identity.boot, sequence: 1 };
        const request = { writeId, ...appendTo(state, group) };
        expectation = submitted(expectation, group, request);
        await storageProcess.drive(log.write(request));
        expectation = acknowledged(expectation, group, 1);
      }
      if (how === 'closed') await storageProcess.drive(instance.close());
      storageProcess.kill();
      const later = await this.#readOnly(how === 'cut off from power' ? model.durableImage() : model.image());
      if (later.recovered === null) throw later.error;
      checkIntact(later.recovered, expectation);
      return null;
    } catch (error) {
      const { expected, found } = asCheckFailed(error);
      return new CheckFailed({
        expected,
        found: `after the storage had opened, accepted one more write and been ${how}: ${found}`,
      });
    }
  }

  async #readOnly(image: Image): Promise<Pick<OpenResult, 'recovered' | 'error'>> {
    const key = imageKey(image);
    let later = this.#reopened.get(key);
    if (later === undefined) {
      const storageProcess = new StorageProcess(this.#factory, new DiskModel(image), this.#random);
      try {
        const { recovered } = await readRecoveredState(storageProcess, await storageProcess.open());
        later = { recovered, error: null };
      } catch (error) {
        later = { recovered: null, error };
      }
      storageProcess.kill();
      addToCache(this.#reopened, key, later);
    }
    return later;
  }
}

/**
 * Returns a failure if the content of a file or database on the disk `before` is found nowhere on the disk
 * `after`. Content that has only moved to another path is not lost.
 */
function findLostData(before: Image, after: Image): CheckFailed | null {
  const files = [...after.files.values()];
  const databases = [...after.databases.values()];
  const isKept = (bytes: Uint8Array): boolean => files.some((file) => Buffer.compare(file, bytes) === 0);
  const isHeld = ({ batches }: DatabaseImage): boolean =>
    batches.every((batch, position) => databases.some((database) => database.batches[position] === batch));
  const lost = [
    ...[...before.files].filter(([, bytes]) => bytes.length > 0 && !isKept(bytes)),
    ...[...before.databases].filter(([, database]) => !isHeld(database)),
  ];
  const [first] = lost;
  return first === undefined
    ? null
    : new CheckFailed({ expected: `${first[0]} to be preserved in quarantine`, found: 'it was deleted' });
}

/**
 * Adds a result to a cache that is keyed by disk content, clearing the cache first if it is full. Identical
 * disks mostly come from power losses simulated in quick succession, so old results are rarely needed again.
 */
function addToCache<T>(cache: Map<string, T>, key: string, result: T): void {
  if (cache.size >= CACHE_SIZE_MAX) cache.clear();
  cache.set(key, result);
}

interface Opened {
  readonly model: DiskModel;
  readonly storageProcess: StorageProcess;
  readonly instance: StorageInstance;
  readonly recovered: RecoveredState;
  readonly logs: ReadonlyMap<GroupId, LogStorage>;
}

/**
 * Returns an `Expectation` (the data that a storage must recover) that requires exactly the given state, so
 * that reopening the storage may change none of its data.
 */
function expectExactly({ identity, groups }: RecoveredState): Expectation {
  const { incarnation, boot, clusterId } = identity;
  let expectation: Expectation = { ...emptyExpectation, incarnation, boot, clusterIds: [clusterId] };
  for (const [group, { log, snapshot }] of groups) {
    const kept = snapshot === null ? null : { ...snapshot.meta, content: snapshot.content };
    expectation = withGroup(withRecoveredLog(expectation, group, log), group, { snapshot: kept });
  }
  return expectation;
}
