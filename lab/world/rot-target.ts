import type { RotTarget } from '../scenario/scenario.ts';

const PATHS: Readonly<Record<RotTarget, RegExp>> = {
  blocks: /\.blocks$/,
  'hard-state': /\/hard-state-[12]$/,
  identity: /\/identity$/,
  mark: /\/mark$/,
  floor: /\/floor-[^/]*$/,
  snapshots: /\/snapshots-[^/]*\/[^/]*$/,
};

/**
 * Whether a bit-rot fault of this kind applies to a file. Quarantined files are excluded.
 *
 * @param path - The file's path relative to the storage directory, with a leading slash.
 */
export function isRotTarget(what: RotTarget, path: string): boolean {
  return PATHS[what].test(path) && !path.startsWith('/damaged-');
}
