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
  /** The numbers of the log blocks that this problem or remark is about. */
  readonly blocks?: NumberRange;
  /** The indexes of the log entries that this problem or remark is about, inclusive at both ends. */
  readonly entries?: { readonly from: Index; readonly to: Index };
  /** The path of the file that this problem or remark is about, relative to the storage directory. */
  readonly file?: string;
  readonly what: string;
}
