import type { Path } from '../yaml-document.ts';

/** A setting that is valid by itself, but conflicts with another setting. */
export interface Contradiction {
  readonly path: Path;
  readonly expected: string;
}
