import type { Image } from '../disk-model/image.ts';

export type DamageKind =
  | 'missing file'
  | 'zeroed file'
  | 'zeroed sector'
  | 'truncated file'
  | 'flipped bit'
  | 'records vanished'
  | 'an older value'
  | 'a changed value'
  | 'an empty database'
  | 'a corrupt database';

/** A single corruption applied to the disk image of a stopped storage. */
export interface Damage {
  readonly kind: DamageKind;
  /** The path of the damaged file, or of the damaged database's folder. */
  readonly path: string;
  readonly image: Image;
  /** A description of the kind of damage and its location. */
  readonly description: string;
}
