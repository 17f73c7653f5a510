// Everything that this release does only for the members and clients of 0.11.0. Its own members and clients need none
// of it, so the next release can delete this file together with the lines that import it, and with
// `takesFirstRefused` in forwarded-proposals.ts.

/**
 * A member of 0.11.0 counts the keep-alive frames that follow the welcome. After the first it opens the urgent lane, after the
 * second it sends forwarded proposals and their answers, and after the third it sends host heartbeats.
 */
export const KEEP_ALIVES_AFTER_WELCOME = 3;

/**
 * The features that a member of 0.11.0 looks for in a report. Without them, it forwards no proposal and sends one ReadIndex
 * request at a time. As the leader, it would assume that the member has every migration and SQL function.
 */
export const EXPECTED_FEATURES: readonly string[] = [
  'forwarding',
  'read-window',
  'fingerprints',
  'functions',
];

/** A client of 0.11.0 uses priorities and watches only if the bytes at these positions of the notice are 1. */
export const EXPECTED_NOTICE_BYTES: readonly number[] = [1, 3];

/**
 * A follower of 0.11.0 whose feature query is unanswered also requests the repair of this index. It would take the ordinary
 * answer to mean that the leader accepts no forwarded proposals, so the request gets none, and the follower repeats its query.
 */
export const FORWARDING_PROBE_INDEX = Number.MAX_SAFE_INTEGER;

/**
 * A member of 0.11.0 announces no release. It reports this feature with any options, so a member without it is older. The
 * releases from 0.6.0 on report it too, and have no other feature by which they could be told from 0.11.0.
 */
export const FEATURE_OF_EVERY_MEMBER = 'fitness';
