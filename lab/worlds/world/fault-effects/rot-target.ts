import type { RotTarget } from '../../../model/scenario/scenario.ts';

const PATHS: Readonly<Record<RotTarget, RegExp>> = {
  blocks: /\.blocks$/,
  'hard-state': /\/hard-state-[12]$/,
  'hard-state-copy': /\/hard-state-1$/,
  indexes: /\.index$/,
  identity: /\/identity$/,
  mark: /\/mark$/,
  floor: /\/floor-[^/]*$/,
  snapshots: /\/snapshots-[^/]*\/[^/]*$/,
};

/**
 * Whether a bit-rot fault that targets the kind of data `what` applies to a file. Files that the storage has
 * already moved aside as damaged (quarantined) are excluded.
 *
 * @param path - The file's path relative to the storage directory, with a leading slash.
 */
export function isRotTarget(what: RotTarget, path: string): boolean {
  return PATHS[what].test(path) && !path.startsWith('/damaged-');
}
