import { splitRelease, withRelease } from './replay-release.ts';

/**
 * The forms of the option `replay` of `simulate` and `serviceUnderFaults`, each of which is followed by its release:
 *
 * - `SEED:RUN:ID...` is a run of the search, with the ids of its faults.
 * - `SEED:0:ID...` is a script's run with that seed, and with these of its random faults.
 * - For a service, `SEED:0` is the survey, and a scenario's first run. `SEED:0:N` is the scenario's run with the seed SEED + N.
 *
 * A string needs no fingerprint, because every replay that passes has a warning.
 */
export interface Replay {
  readonly seed: number;
  readonly number: number;
  readonly ids: readonly number[];
}

const RUN = /^(-?\d{1,16}):(\d{1,9})((?::\d{1,9})*)$/;

/** Returns null if the string is malformed. */
export function parseReplay(text: string): Replay | null {
  const [, seed, number, ids] = RUN.exec(splitRelease(text).run) ?? [];
  if (ids === undefined) return null;
  return { seed: Number(seed), number: Number(number), ids: ids.split(':').slice(1).map(Number) };
}

export const REPLAY_EXPECTED = "the string from a failure's message, such as '42:7:0@0.14.0'";

export const isReplay = (text: unknown): boolean => typeof text === 'string' && parseReplay(text) !== null;

export function formatReplay({ seed, number, ids }: Replay): string {
  return withRelease([seed, number, ...ids].join(':'));
}
