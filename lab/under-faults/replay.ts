// A replay string names the case that a search has drawn. After a slash, it records how that case was shrunk, because
// shrinking ends when the time is up, and would otherwise end elsewhere in a replay. A string without that part is
// shrunk again.
//
// - `/t1f`: the hexadecimal digits have one bit for each command that was trimmed.
// - `/p0:4:2.t1f`: before that, fast-check followed this path from the drawn commands.
// - `/c0:2`: a cluster was shrunk by these choices.
// - `/c0:2.t1f`: the commands that this cluster has committed then failed without it, and were trimmed.
//
// After that come `#` and the fingerprint of the drawn case (fingerprint.ts), and the release (replay-release.ts).
import { splitRelease, withRelease } from '../support/replay-release.ts';
import type { ClusterTrial } from './cluster/cluster-trial.ts';

/** The parsed form of a replay string, which identifies a failure so that it can be reproduced. */
export type Replay = StandaloneReplay | ClusterReplay;

interface Origin {
  readonly seed: number;
  readonly fingerprint: string | null;
}

export type StandaloneReplay = Origin & { readonly shrunk: ShrunkCommands | null } & (
    | { readonly kind: 'alone'; readonly path: string }
    | { readonly kind: 'long' | 'walk' }
    | { readonly kind: 'large'; readonly count: number }
  );

export interface ClusterReplay extends Origin {
  readonly kind: 'cluster';
  readonly endsAfterMs: number | null;
  /** Set if the cluster's commands also failed without it. With `choices`, they have kept their times and random values. */
  readonly shrunk: ShrunkCommands | null;
  /** Set if the cluster was shrunk. See `shrinkTrial`. */
  readonly choices: readonly number[] | null;
}

/** How a sequence of commands was shrunk. */
export interface ShrunkCommands {
  /** fast-check's counterexample path. It is empty if the first part of the string already has it. */
  readonly path: string;
  /** Bit n is set if the command at position n was removed afterwards. */
  readonly trimmed: bigint;
}

/** Formats the first part of the replay string for a failure in a cluster. */
export const clusterReplay = ({ seed, endsAfterMs }: ClusterTrial): string =>
  `cluster:${seed}${endsAfterMs === null ? '' : `:${endsAfterMs}`}`;

export function withShrunkCommands(drawn: string, { path, trimmed }: ShrunkCommands): string {
  return `${drawn}/${path === '' ? '' : `p${path}.`}t${trimmed.toString(16)}`;
}

/** @param trimmed - Set if the commands of the shrunk cluster have failed without it. */
export function withChoices(drawn: string, choices: readonly number[], trimmed?: bigint): string {
  return `${drawn}/c${choices.join(':')}${trimmed === undefined ? '' : `.t${trimmed.toString(16)}`}`;
}

export function withOrigin(replay: string, fingerprint: string): string {
  return withRelease(`${replay}#${fingerprint}`);
}

export const FINGERPRINT_LENGTH = 8;

/** Saved strings of 0.11.0 and earlier can lack the fingerprint, or have a `v` after it, which is ignored. */
const REPLAY =
  /^(\w+):(-?\d+)(?::([\d:]+))?(?:\/(?=[cpt])(?:c([\d:]*)(?:\.(?=t)|(?![pt]))|p([\d:]+)\.(?=t))?(?:t([\da-f]+))?)?(?:#([\da-f]{8})v?)?$/;

/**
 * Parses the `replay` option.
 *
 * @throws RangeError if the string is malformed.
 */
export function parseReplay(text: string): Replay {
  const [, kind, digits, rest, choices, path = '', trimmed, fingerprint = null] =
    REPLAY.exec(splitRelease(text).run) ?? [];
  const common = {
    seed: Number(digits),
    fingerprint,
    shrunk: trimmed === undefined ? null : { path, trimmed: BigInt(`0x${trimmed}`) },
  };
  if (kind === 'cluster' && !rest?.includes(':'))
    return {
      kind,
      ...common,
      endsAfterMs: rest === undefined ? null : Number(rest),
      choices: choices?.split(':').filter(Boolean).map(Number) ?? null,
    };
  if (kind === 'alone' && rest !== undefined) return { kind, ...common, path: rest };
  if (kind === 'large' && rest?.includes(':') === false) return { kind, ...common, count: Number(rest) };
  if ((kind === 'long' || kind === 'walk') && rest === undefined) return { kind, ...common };
  throw new RangeError(
    `replay: expected the replay string from a failure message, such as "cluster:42/c0#9f3a61c7@0.12.0", found ${JSON.stringify(text)}`,
  );
}
