import type { Storage, StorageInstance, StorageOpenRequest } from '../contract.ts';

/** A location for a storage's data, such as a temporary directory. Each test case gets a new, empty one. */
export interface StorageFixture {
  /**
   * Returns a storage over this fixture's data. It must see every write that an earlier storage of the
   * fixture acknowledged. For an in-memory storage, return the same object each time.
   */
  storage(): Storage;
  /**
   * Deletes the data that a test case stored in this location. All storage instances are closed before this
   * is called.
   */
  dispose(): Promise<void>;
}

/**
 * Registers one conformance test case, which runs against a new, empty storage location (a `StorageFixture`).
 */
export type InPlace = (name: string, body: (context: Place) => Promise<void>) => void;

/** The context of one test case: its fixture, and the storage instances opened on it. */
export class Place {
  readonly #fixture: StorageFixture;
  readonly #opened: StorageInstance[] = [];

  constructor(fixture: StorageFixture) {
    this.#fixture = fixture;
  }

  storage(): Storage {
    return this.#fixture.storage();
  }

  async open(request: Partial<StorageOpenRequest> = {}): Promise<StorageInstance> {
    const instance = await this.#fixture.storage().open({ id: 'n1', ...request });
    this.#opened.push(instance);
    return instance;
  }

  /** Closes all open storage instances of this test case, then opens a new one on the same data. */
  async reopen(request: Partial<StorageOpenRequest> = {}): Promise<StorageInstance> {
    await this.#closeAll();
    return this.open(request);
  }

  async dispose(): Promise<void> {
    await this.#closeAll();
    await this.#fixture.dispose();
  }

  async #closeAll(): Promise<void> {
    for (const instance of this.#opened.splice(0)) await instance.close();
  }
}
