import type { ClusterTrial } from './cluster/cluster-trial.ts';

/** The parsed form of a replay string, which identifies a failure so that it can be reproduced. */
export type Replay =
  | StandaloneReplay
  | { readonly kind: 'cluster'; readonly seed: number; readonly endsAfterMs: number | null };

export type StandaloneReplay =
  | { readonly kind: 'alone'; readonly seed: number; readonly path: string }
  | { readonly kind: 'long' | 'walk'; readonly seed: number }
  | { readonly kind: 'large'; readonly seed: number; readonly count: number };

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
  const [, kind, seed, path] = /^(\w+):(-?\d+)(?::([\d:]+))?$/.exec(text) ?? [];
  if (kind === 'cluster' && !path?.includes(':')) {
    return { kind, seed: Number(seed), endsAfterMs: path === undefined ? null : Number(path) };
  }
  if (kind === 'alone' && path !== undefined) return { kind, seed: Number(seed), path };
  if (kind === 'large' && path?.includes(':') === false)
    return { kind, seed: Number(seed), count: Number(path) };
  if ((kind === 'long' || kind === 'walk') && path === undefined) return { kind, seed: Number(seed) };
  throw new RangeError(
    `replay: expected the replay string from a failure message, such as "cluster:42", found ${JSON.stringify(text)}`,
  );
}
