import type { ClusterTrial } from './cluster/cluster-trial.ts';

/** The parsed form of a replay string, which identifies a failure so that it can be reproduced. */
export type Replay =
  | { readonly kind: 'alone'; readonly seed: number; readonly path: string }
  | { readonly kind: 'long'; readonly seed: number }
  | { readonly kind: 'cluster'; readonly seed: number; readonly endsAfterMs: number | null };

/** Formats the replay string for a failure in a cluster. */
export const clusterReplay = ({ seed, endsAfterMs }: ClusterTrial): string =>
  `cluster:${seed}${endsAfterMs === null ? '' : `:${endsAfterMs}`}`;

/**
 * Parses the `replay` option.
 *
 * @throws RangeError if the string is malformed.
 */
export function parseReplay(text: string | undefined): Replay | null {
  if (text === undefined) return null;
  const [, kind, seed, path] = /^(alone|long|cluster):(-?\d+)(?::([\d:]+))?$/.exec(text) ?? [];
  if (kind === 'cluster' && !path?.includes(':')) {
    return { kind, seed: Number(seed), endsAfterMs: path === undefined ? null : Number(path) };
  }
  if (kind === 'alone' && path !== undefined) return { kind, seed: Number(seed), path };
  if (kind === 'long' && path === undefined) return { kind, seed: Number(seed) };
  throw new RangeError(
    `replay: expected the replay string from a failure message, such as "cluster:42", found ${JSON.stringify(text)}`,
  );
}
