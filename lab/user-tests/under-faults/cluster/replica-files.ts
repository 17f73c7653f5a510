import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { captureImage, type DirectoryImage, emptyImage } from '../disk/directory-image.ts';

/**
 * The files of one replica's state machine, across its restarts. Real files do not reveal which writes were synced,
 * so this class relies on the contract instead: a power cut may undo all that follows the last `sync()`.
 */
export class ReplicaFiles {
  /** The content of the directory of the next start. */
  surviving: DirectoryImage = emptyImage;
  #synced: DirectoryImage = emptyImage;
  readonly #random: SimulatedRandom;

  constructor(random: SimulatedRandom) {
    this.#random = random;
  }

  onSynced(directory: string): void {
    this.#synced = captureImage(directory);
  }

  /** The directory is copied while the state machine is open, because a killed process does not close it. */
  onProcessEnded(directory: string): void {
    this.surviving = captureImage(directory);
  }

  /** The system may also have written everything back by itself. */
  onPowerCut(): void {
    if (this.#random.chance(750)) this.surviving = this.#synced;
    else this.#synced = this.surviving;
  }

  /** An operator may delete the storage and forget the state machine's files, which Kontiki must then discard. */
  onWiped(): void {
    if (this.#random.chance(500)) return;
    this.surviving = emptyImage;
    this.#synced = emptyImage;
  }
}
