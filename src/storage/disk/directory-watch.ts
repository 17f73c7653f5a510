import { dirname } from 'node:path';
import { nullWhenMissing } from '../../platform/disk.ts';
import { pinnedPath } from '../../platform/files/pinned-directories.ts';
import { Timer } from '../../platform/timer.ts';
import type { DirectoryLoss } from '../local-files.ts';
import type { Backend } from './backends/backend.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';
import { hardStateNames } from './metadata/hard-state-file.ts';
import { type IdentityRecord, newIdentity, readIdentity, writeIdentity } from './metadata/identity-file.ts';
import { shardName } from './recovery/open-shard.ts';
import { freeQuarantineFolder } from './recovery/quarantine.ts';

/** The storage keeps these files open, and never replaces them. */
const OPEN_FILES = [...hardStateNames, 'mark'];

interface WatchedStorage {
  identity(): IdentityRecord;
  readonly backends: readonly Backend[];
  onLost(what: string): void;
}

/**
 * Notices that another program has deleted, moved or replaced the files of an open storage. Writes and syncs of a
 * deleted file still succeed, so the replica would otherwise acknowledge entries that no restart finds. A link to the
 * directory that is merely missing is no loss, because the files are intact (platform/files/pinned-directories.ts).
 */
export class DirectoryWatch {
  readonly #settings: FileStorageSettings;
  readonly #storage: WatchedStorage;
  readonly #timer: Timer;
  readonly #openIds: Promise<(bigint | undefined)[]>;
  /** A failed attempt to quarantine may leave a file in its folder, and must not make each later one create another. */
  #folder: string | null = null;
  #loss: DirectoryLoss | null = null;
  #checking: Promise<DirectoryLoss | null> | null = null;
  #marking: Promise<void> | null = null;
  #abandoning: Promise<void> | null = null;
  #isStopped = false;

  constructor(settings: FileStorageSettings, storage: WatchedStorage, intervalMs: number) {
    this.#settings = settings;
    this.#storage = storage;
    this.#timer = new Timer(settings.platform.clock);
    this.#openIds = this.#fileIds();
    this.#schedule(intervalMs);
  }

  /** See `LocalFiles.findLoss`. */
  async findLoss(): Promise<DirectoryLoss | null> {
    if (this.#loss !== null || this.#isStopped) return this.#loss;
    this.#checking ??= this.#check().finally(() => {
      this.#checking = null;
    });
    return this.#checking;
  }

  /** Records a loss, also one that no check of the files can find. Returns false if one is known, or the watch has stopped. */
  reportLoss(what: string): boolean {
    if (this.#loss !== null || this.#isStopped) return false;
    this.#loss = this.#lossOf(what);
    return true;
  }

  /** No file is in use once the promise resolves. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer.stop();
    await Promise.allSettled([this.#checking, this.#marking, this.#abandoning]);
  }

  #schedule(intervalMs: number): void {
    this.#timer.start(intervalMs, async () => {
      if ((await this.findLoss()) === null && !this.#isStopped) this.#schedule(intervalMs);
    });
  }

  async #check(): Promise<DirectoryLoss | null> {
    // An I/O error proves no loss. A listing can miss a file that is being replaced, so a finding is confirmed.
    const find = (): Promise<string | null> => this.#findMissing().catch(() => null);
    const what = (await find()) && (await find());
    if (what === null || this.#isStopped) return this.#loss;
    if (this.reportLoss(what)) this.#storage.onLost(what);
    return this.#loss;
  }

  #lossOf(what: string): DirectoryLoss {
    const mark = (): Promise<void> => {
      this.#marking ??= this.#beginQuarantine(what, false)
        .catch(() => {})
        .finally(() => {
          this.#marking = null;
        });
      return this.#marking;
    };
    const abandon = async (wasMember: boolean): Promise<string | null> => {
      if (!wasMember) return null;
      this.#abandoning ??= mark().then(() => this.#beginQuarantine(what, true));
      await this.#abandoning;
      return this.#folder && `${this.#settings.directory}/${this.#folder}`;
    };
    return { directory: this.#settings.directory, what, mark, abandon };
  }

  async #findMissing(): Promise<string | null> {
    const { directory, platform, pin } = this.#settings;
    if (pin?.isRedirected()) return 'its path now leads to another directory';
    const own = this.#storage.identity();
    const names = await platform.disk.list(directory).catch(nullWhenMissing);
    if (names === null) return 'the directory was deleted or moved';
    const found = await readIdentity(platform.disk, directory);
    if (found.kind === 'none') return 'the identity file was deleted';
    // A corrupt identity file is ordinary damage, which the next opening handles.
    const { incarnation, boot } = found.kind === 'found' ? found.identity : own;
    if (incarnation !== own.incarnation || boot < own.boot) return 'the directory was replaced by another';
    if (!names.some((name) => /^hard-state-[12]$/.test(name))) return 'both hard-state files were deleted';
    for (const [number, backend] of this.#storage.backends.entries()) {
      const name = await backend.findMissingFile();
      if (name !== null) return `${shardName(number)}/${name} was deleted`;
    }
    const [before, now] = await Promise.all([this.#openIds, this.#fileIds()]);
    const replaced = OPEN_FILES.find((_, at) => before[at] && now[at] && before[at] !== now[at]);
    return replaced === undefined ? null : `${replaced} was replaced by a copy`;
  }

  #fileIds(): Promise<(bigint | undefined)[]> {
    const { directory, platform } = this.#settings;
    return Promise.all(
      OPEN_FILES.map((name) => platform.disk.fileId?.(`${directory}/${name}`).catch(() => undefined)),
    );
  }

  /**
   * Takes the first step of `quarantineStorage`, and leaves the rest to the next opening. The old identity comes from
   * memory, so that `kontiki recover` can read whatever is left. A directory with another identity stays unchanged,
   * because an operator has put it there.
   */
  async #beginQuarantine(what: string, replacesOwnIdentity: boolean): Promise<void> {
    if (this.#isStopped) return;
    const { directory, platform, pin } = this.#settings;
    const { disk } = platform;
    // The mark belongs where a restart will look. The files at the link's former target stay as they are.
    if (pin?.isRedirected()) pin.release();
    const own = this.#storage.identity();
    const found = await readIdentity(disk, directory);
    if (found.kind === 'found' && !(replacesOwnIdentity && found.identity.incarnation === own.incarnation))
      return;
    await disk.makeDirectory(directory);
    await disk.syncDirectory(dirname(pinnedPath(directory)));
    this.#folder ??= await freeQuarantineFolder(disk, directory);
    const folder = this.#folder;
    await disk.makeDirectory(`${directory}/${folder}`);
    if ((await disk.list(directory)).includes(shardName(0)))
      await writeIdentity(disk, `${directory}/${folder}`, own);
    const putAside = { folder, why: `${what} while the replica was running`, isMoved: false };
    const successor = { ...newIdentity(this.#settings, own.id, putAside), clusterId: own.clusterId };
    await writeIdentity(disk, directory, successor);
  }
}
