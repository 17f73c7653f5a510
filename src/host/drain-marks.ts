import type { DrainChange, HostReport } from '../common/placement.ts';
import type { SharedInstance } from './shared-instance.ts';

/**
 * The name of the registry record that holds the durable mark. It is not a valid id, so no group has it. Earlier
 * releases take the record for that of a deleted log, and keep it unchanged.
 */
const RECORD = 'kontiki:drained';

/** Records that a host has been drained. Only placement reads the marks, so they never block a vote or an election. */
export class DrainMarks {
  readonly #storage: () => Promise<SharedInstance>;
  /** One token for each plain drain, so that a drain that fails withdraws no other operator's mark. */
  readonly #stops = new Set<string>();

  constructor(storage: () => Promise<SharedInstance>) {
    this.#storage = storage;
  }

  /** Returns the marks as they are in the calling turn. */
  in({ registry }: SharedInstance): Required<HostReport>['marks'] {
    return { stops: [...this.#stops], isRetiring: registry.recordOf(RECORD)?.isDrained === true };
  }

  async change({ action, token = '' }: DrainChange): Promise<void> {
    if (action === 'stop') this.#stops.add(token);
    else if (action === 'withdraw') this.#stops.delete(token);
    else {
      if (action === 'release') this.#stops.clear();
      const instance = await this.#storage();
      const isDrained = action === 'retire';
      if (!isDrained && !instance.registry.isTaken(RECORD)) return;
      await instance.retire([
        { log: RECORD, group: RECORD, use: 'cleared', incarnation: null, clusterId: null, isDrained },
      ]);
    }
  }
}
