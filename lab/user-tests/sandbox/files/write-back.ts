import type { FileContent } from '../../../worlds/world/simulated/disk/file-content.ts';
import { type FileTree, Folder } from '../../../worlds/world/simulated/disk/file-tree.ts';
import type { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';

/** These are Linux's defaults: the interval between the commits of ext4's journal, and `dirty_expire_centisecs`. */
const [NAMES_US, DATA_US] = [5_000_000, 30_000_000];

/** Makes the changes that a program has not synced durable after a while, as a kernel does. The death of the process does not stop that. */
export class WriteBack {
  readonly #simulation: Simulation;
  readonly #tree: FileTree;
  readonly #root: string;
  readonly #due = new Set<object>();
  #lastNameChange: number;

  /** @param root - The folder below which the names are written back. */
  constructor(simulation: Simulation, tree: FileTree, root: string) {
    this.#simulation = simulation;
    this.#tree = tree;
    this.#root = root;
    this.#lastNameChange = tree.lastChange;
  }

  noteData(content: FileContent): void {
    this.#after(DATA_US, content, () => content.sync(content.lastChange));
  }

  /** Call it after each operation that may have changed a name. */
  noteNames(): void {
    const tree = this.#tree;
    if (tree.lastChange === this.#lastNameChange) return;
    this.#lastNameChange = tree.lastChange;
    this.#after(NAMES_US, tree, () => {
      const folders = tree.has(this.#root) ? [tree.folder(this.#root)] : [];
      for (const folder of folders) {
        tree.sync(folder, tree.lastChange);
        folders.push(...folder.names.values().filter((node) => node instanceof Folder));
      }
    });
  }

  #after(delayUs: number, subject: object, sync: () => void): void {
    if (this.#due.has(subject)) return;
    this.#due.add(subject);
    this.#simulation.schedule(delayUs, 'the disk writes back', () => {
      this.#due.delete(subject);
      sync();
    });
  }
}
