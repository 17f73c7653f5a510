/**
 * The release whose simulation a `replay` string expects. A string names its failure by seeds, so it repeats that failure only
 * while the lab simulates the same cluster. A change to a default of the simulation must therefore spare the older strings.
 *
 * - `0.9.0`: release 0.9.0 or an earlier one has printed the string.
 * - `0.10.0`: the string lacks `VERSIONS_MARK`. That release or a later one has printed it.
 * - `current`: the string has that mark, or the test has no string.
 *
 * A failure during a replay gets a string of the same kind, because it was found in that simulation.
 */
export type SimulatedAs = '0.9.0' | '0.10.0' | 'current';

/**
 * Ends the string of a test whose timers were late up to 0.10.0. An activation delayed them, which changed the times of all later
 * entries, and `underFaults` jumped over their deadlines without a cluster. Other tests run as they did in that release, and print the same strings.
 */
export const VERSIONS_MARK = 'v';
