/** The release of this build. A test compares it with `package.json`, which a bundled application does not have. */
export const RELEASE = '0.14.0';

/** The oldest release whose members can share a cluster with this one. */
export const PREVIOUS_RELEASE = '0.13.0';

/** The releases whose members and state machines do not state their release. */
export const UNNAMED_RELEASES = '0.11.0 or earlier';
