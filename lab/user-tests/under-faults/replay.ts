// A replay string names the case that a search has drawn. After a slash, it records how that case was shrunk, so that a
// replay can report it at once.
//
// - `/t1f`: the hexadecimal digits have one bit for each attempt to shrink a sequence (standalone/shrink.ts).
// - `/c0:2`: a cluster was shrunk by these choices.
// - `/c0:2.t1f`: the commands that this cluster has committed then failed without it, and were shrunk.
//
// After that come `#` and the fingerprint of the drawn case (fingerprint.ts), and the release (replay-release.ts).
import { splitRelease, withRelease } from '../search/replay-release.ts';

/** The parsed form of a replay string, which identifies a failure so that it can be reproduced. */
export type Replay = StandaloneReplay | ClusterReplay;

interface Origin {
  readonly seed: number;
  readonly fingerprint: string | null;
}

export type StandaloneReplay = Origin & { readonly shrunk: bigint | null } & (
    | { readonly kind: 'alone'; readonly number: number }
    | { readonly kind: 'long' | 'walk' }
    | { readonly kind: 'large'; readonly count: number }
  );

export interface ClusterReplay extends Origin {
  readonly kind: 'cluster';
  /** Set if the cluster's commands also failed without it. With `choices`, they have kept their times and random values. */
  readonly shrunk: bigint | null;
  /** Set if the cluster was shrunk. See `shrinkTrial`. */
  readonly choices: readonly number[] | null;
}

export function withShrunkCommands(drawn: string, shrunk: bigint): string {
  return `${drawn}/t${shrunk.toString(16)}`;
}

/** @param shrunk - Set if the commands of the shrunk cluster have failed without it. */
export function withChoices(drawn: string, choices: readonly number[], shrunk?: bigint): string {
  return `${drawn}/c${choices.join(':')}${shrunk === undefined ? '' : `.t${shrunk.toString(16)}`}`;
}

export function withOrigin(replay: string, fingerprint: string): string {
  return withRelease(`${replay}#${fingerprint}`);
}

export const FINGERPRINT_LENGTH = 8;

const REPLAY =
  /^(\w+):(-?\d+)(?::(\d+))?(?:\/(?=[ct])(?:c([\d:]*)(?:\.(?=t)|(?!t)))?(?:t([\da-f]+))?)?(?:#([\da-f]{8}))?$/;

/**
 * Parses the `replay` option.
 *
 * @throws RangeError if the string is malformed.
 */
export function parseReplay(text: string): Replay {
  const [, kind, digits, rest, choices, shrunk, fingerprint = null] =
    REPLAY.exec(splitRelease(text).run) ?? [];
  const common = {
    seed: Number(digits),
    fingerprint,
    shrunk: shrunk === undefined ? null : BigInt(`0x${shrunk}`),
  };
  if (kind === 'cluster')
    return {
      kind,
      ...common,
      choices: choices?.split(':').filter(Boolean).map(Number) ?? null,
    };
  if (kind === 'alone' && rest !== undefined) return { kind, ...common, number: Number(rest) };
  if (kind === 'large' && rest !== undefined) return { kind, ...common, count: Number(rest) };
  if ((kind === 'long' || kind === 'walk') && rest === undefined) return { kind, ...common };
  throw new RangeError(
    `replay: expected the replay string from a failure message, such as "cluster:42/c0#9f3a61c7@0.14.0", found ${JSON.stringify(text)}`,
  );
}
