import type { GroupId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { NumberRange } from '../disk/recovery/recover.ts';

/** A problem or remark about a storage directory, reported to an operator. */
export interface Finding {
  /**
   * `damage` means that stored data is corrupt or missing. `note` is harmless, such as the remains of a
   * crash.
   */
  readonly kind: 'damage' | 'note';
  readonly shard?: number;
  readonly group?: GroupId;
  /** The numbers of the affected blocks. */
  readonly blocks?: NumberRange;
  /** The indexes of the affected entries, inclusive at both ends. */
  readonly entries?: { readonly from: Index; readonly to: Index };
  /** The path of the affected file, relative to the storage directory. */
  readonly file?: string;
  readonly what: string;
}
