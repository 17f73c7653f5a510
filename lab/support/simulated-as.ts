/**
 * The release whose simulation a `replay` string expects. A string names its failure by seeds, so it repeats that failure only
 * while the lab simulates the same cluster. A change to a default of the simulation must therefore spare the older strings.
 *
 * - `0.9.0`: release 0.9.0 or an earlier one has printed the string.
 * - `current`: a later release has printed it, or the test has no string.
 *
 * A failure during a replay gets a string of the same kind, because it was found in that simulation.
 */
export type SimulatedAs = '0.9.0' | 'current';
