import { ListScale } from '../common/requests/list-scale.ts';
import { type WeightLimit, weightLimits } from '../common/requests/weight-limit.ts';
import type { Row } from './protocol.ts';
import type { Entry } from './values.ts';

/**
 * Weighs the entries of one `list` or `range`. A replica sends the values as they are stored, in pages of a fixed size. Only their
 * caller decodes them, so the limit concerns a caller in a member's process.
 */
export class ListWeight {
  readonly #limit: WeightLimit | undefined;
  #scale: ListScale | null = null;
  #count = 0;

  constructor(cluster: object) {
    this.#limit = weightLimits.get(cluster);
  }

  /** Called when a list starts again. */
  reset(): void {
    this.#scale = null;
    this.#count = 0;
  }

  /** @throws ReadFailed once the entries exceed the limit. The first always passes, as it does in `get`. */
  add(entry: Entry<unknown>, [key, stored]: Row): void {
    const limit = this.#limit;
    if (limit === undefined) return;
    this.#scale ??= new ListScale(limit);
    this.#count += 1;
    const length = key.length + (typeof stored === 'number' ? 1 : stored.length);
    if (this.#scale.takes(entry, length) || this.#count === 1) return;
    const subject = `the first ${this.#count} entries of the list already weigh`;
    const remedy = 'Read them in pages, with range() and its limit';
    throw limit.errorOf('query', this.#scale.weight, subject, remedy);
  }
}
