import { crc32 } from '../../src/doors/checksum.ts';
import type { GroupId } from '../../src/raft/identity.ts';
import type { LogStorage, StorageInstance } from '../../src/storage/contract.ts';
import { StorageFailed, StorageRefused } from '../../src/storage/errors.ts';
import type { SimulatedRandom } from '../world/simulated/random.ts';
import { appendTo } from './content.ts';
import { acknowledged, type Expectation, expectNothing, found, submitted, withGroup } from './expectation.ts';
import type { DatabaseImage, Image } from './image.ts';
import { imageKey } from './image-key.ts';
import { checkWhole } from './judge.ts';
import { Life, type StorageFactory } from './life.ts';
import type { Look } from './look.ts';
import { Medium } from './medium.ts';
import { type Shown, show } from './shown.ts';
import { asWrong, Wrong } from './wrong.ts';

const REMEMBERED_MAX = 5000;
/** The ways in which the process can end after the follow-up write. A hash of the image selects one. */
const endings = ['closed', 'killed', 'cut off from power'] as const;

/**
 * Opens the storage under test on disk images and reads back its state. The result depends only on the image,
 * and many crash points leave the same image, so results are cached.
 */
export class Onlooker {
  readonly #factory: StorageFactory;
  readonly #random: SimulatedRandom;
  readonly #looks = new Map<string, Look>();
  /** The cached results for images that were produced by a follow-up write to another image. */
  readonly #later = new Map<string, Pick<Look, 'shown' | 'error'>>();
  #disks = 0;

  constructor(factory: StorageFactory, random: SimulatedRandom) {
    this.#factory = factory;
    this.#random = random;
  }

  /** The number of images opened so far, not counting cache hits. */
  get disks(): number {
    return this.#disks;
  }

  async look(image: Image): Promise<Look> {
    const key = imageKey(image);
    let result = this.#looks.get(key);
    if (result === undefined) {
      this.#disks += 1;
      result = await this.#open(image, crc32(Buffer.from(key)) % endings.length);
      remember(this.#looks, key, result);
    }
    return result;
  }

  async #open(image: Image, ending: number): Promise<Look> {
    const medium = new Medium(image);
    const result = await this.#openOn(medium, image, ending);
    // Damage that only a read detects is unknown at the first open, but the next open must report it, so open
    // again.
    if (!(result.error instanceof StorageFailed)) return { ...result, isSecond: false };
    const left = medium.image();
    return { ...(await this.#openOn(new Medium(left), left, ending)), isSecond: true };
  }

  /** @param image - The initial content of the disk model. */
  async #openOn(medium: Medium, image: Image, ending: number): Promise<Omit<Look, 'isSecond'>> {
    const life = new Life(this.#factory, medium, this.#random);
    try {
      const instance = await life.open();
      const { shown, logs } = await show(life, instance);
      const isDamaged = [...shown.groups.values()].some(({ damage }) => damage !== null);
      const onward = isDamaged ? null : await this.#goOn({ medium, life, instance, shown, logs }, ending);
      return { shown, error: null, onward, replacement: null };
    } catch (error) {
      const isReplaced = error instanceof StorageRefused && error.lostPromises !== null;
      const replacement = isReplaced ? await this.#replace(image, ending) : null;
      return { shown: null, error, onward: null, replacement };
    } finally {
      life.kill();
    }
  }

  /** Opens the image with quarantine enabled, and checks that none of the old data is deleted. */
  async #replace(image: Image, ending: number): Promise<Look['replacement']> {
    const medium = new Medium(image);
    const life = new Life(this.#factory, medium, this.#random);
    try {
      const instance = await life.open({ putAside: true });
      const { shown, logs } = await show(life, instance);
      const lost = lostOf(image, medium.image());
      const onward = lost ?? (await this.#goOn({ medium, life, instance, shown, logs }, ending));
      return { shown, error: null, isSecond: false, onward };
    } catch (error) {
      return { shown: null, error, isSecond: false, onward: null };
    } finally {
      life.kill();
    }
  }

  /**
   * Appends one entry to each log, ends the process, and checks that a new process recovers exactly that
   * state. Returns the failure, or null.
   */
  async #goOn(opened: Opened, ending: number): Promise<Wrong | null> {
    const { medium, life, instance, shown, logs } = opened;
    const how = endings[ending] ?? 'killed';
    try {
      let expectation = expectJust(shown);
      for (const [group, log] of logs) {
        const state = shown.groups.get(group)?.log;
        if (state === undefined) continue;
        const writeId = { boot: shown.identity.boot, sequence: 1 };
        const request = { writeId, ...appendTo(state, group) };
        expectation = submitted(expectation, group, request);
        await life.driven(log.write(request));
        expectation = acknowledged(expectation, group, 1);
      }
      if (how === 'closed') await life.driven(instance.close());
      life.kill();
      const later = await this.#showOnly(
        how === 'cut off from power' ? medium.durableImage() : medium.image(),
      );
      if (later.shown === null) throw later.error;
      checkWhole(later.shown, expectation);
      return null;
    } catch (error) {
      const { expected, found } = asWrong(error);
      return new Wrong({
        expected,
        found: `after the storage had opened, accepted one more write and been ${how}: ${found}`,
      });
    }
  }

  async #showOnly(image: Image): Promise<Pick<Look, 'shown' | 'error'>> {
    const key = imageKey(image);
    let later = this.#later.get(key);
    if (later === undefined) {
      const life = new Life(this.#factory, new Medium(image), this.#random);
      try {
        later = { shown: (await show(life, await life.open())).shown, error: null };
      } catch (error) {
        later = { shown: null, error };
      }
      life.kill();
      remember(this.#later, key, later);
    }
    return later;
  }
}

/**
 * Returns a failure if a file or database in `before` no longer exists in `after`. The data may have moved to
 * another path.
 */
function lostOf(before: Image, after: Image): Wrong | null {
  const files = [...after.files.values()];
  const databases = [...after.databases.values()];
  const isKept = (bytes: Uint8Array): boolean => files.some((file) => Buffer.compare(file, bytes) === 0);
  const isHeld = ({ batches }: DatabaseImage): boolean =>
    batches.every((batch, place) => databases.some((database) => database.batches[place] === batch));
  const lost = [
    ...[...before.files].filter(([, bytes]) => bytes.length > 0 && !isKept(bytes)),
    ...[...before.databases].filter(([, database]) => !isHeld(database)),
  ];
  const [first] = lost;
  return first === undefined
    ? null
    : new Wrong({ expected: `${first[0]} to be preserved in quarantine`, found: 'it was deleted' });
}

/**
 * Adds a result to a cache, clearing the cache first if it is full. Crash points that leave the same image
 * are close together, so old results are rarely needed again.
 */
function remember<T>(looks: Map<string, T>, key: string, result: T): void {
  if (looks.size >= REMEMBERED_MAX) looks.clear();
  looks.set(key, result);
}

interface Opened {
  readonly medium: Medium;
  readonly life: Life;
  readonly instance: StorageInstance;
  readonly shown: Shown;
  readonly logs: ReadonlyMap<GroupId, LogStorage>;
}

/** Returns an expectation that accepts only the given recovered state. */
function expectJust({ identity, groups }: Shown): Expectation {
  const { incarnation, boot, clusterId } = identity;
  const nothing = expectNothing([...groups.keys()]);
  let expectation: Expectation = { ...nothing, incarnation, boot, clusterIds: [clusterId] };
  for (const [group, { log, snapshot }] of groups) {
    const kept = snapshot === null ? null : { ...snapshot.meta, content: snapshot.content };
    expectation = withGroup(found(expectation, group, log), group, { snapshot: kept });
  }
  return expectation;
}
