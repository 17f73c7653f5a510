import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { type Arbitraries, Draws } from '../draws.ts';
import { drawPauses, type Pause } from '../timers/pauses.ts';
import type { Trial } from './trial.ts';

/**
 * The least and the greatest length of a random sequence, and how many of twelve have it. A bug in a bounded structure, such as
 * a list of the last 40 items, may show only once the structure is full.
 */
const LENGTHS = [
  { from: 1, to: 6, share: 6 },
  { from: 7, to: 30, share: 5 },
  { from: 31, to: 120, share: 1 },
].flatMap((range) => Array.from({ length: range.share }, () => range));
/** With files, a command costs a write in each of dozens of instances. */
const LENGTH_ON_DISK = { from: 1, to: 10 };

const FIRST_COMMANDS = 8;
const FIRST_SNAPSHOT_AFTER = 5;
export const LONG_COMMANDS = 120;
const QUERIES = 3;

/** Returns the random sequence with this number. The first is short, has all kinds of command, and exposes most bugs. */
export function sequenceTrial(arbitraries: Arbitraries, seed: number, number: number): Trial {
  const name = `sequence ${number}`;
  if (number === 0)
    return trialOf(
      new Draws(arbitraries, seed, name, { hasAllKinds: true }),
      FIRST_COMMANDS,
      FIRST_SNAPSHOT_AFTER,
    );
  const draws = new Draws(arbitraries, seed, name);
  const { random } = draws;
  const range = arbitraries.subject.hasFiles ? LENGTH_ON_DISK : LENGTHS[number % LENGTHS.length];
  const { from, to } = range as typeof LENGTH_ON_DISK;
  const length = random.integer(from, to + 1);
  return trialOf(draws, length, random.integer(0, length + 1));
}

/** Returns a case of the greatest length, with all kinds of command and a late snapshot. */
export function longTrial(arbitraries: Arbitraries, seed: number): Trial {
  const draws = new Draws(arbitraries, seed, 'long', { hasAllKinds: true });
  return trialOf(draws, LONG_COMMANDS, LONG_COMMANDS - FIRST_COMMANDS);
}

/** Returns pauses for commands that a cluster or a script has made. */
export function pausesFor({ length }: readonly unknown[], seed: number): Pause[] {
  const pauses = drawPauses(SimulatedRandom.fromSeed(seed).stream('pauses'), true);
  return Array.from({ length }, () => pauses.next().value);
}

function trialOf(draws: Draws, length: number, snapshotAfter: number): Trial {
  const commands = Array.from({ length }, () => draws.command());
  const queries = draws.queries(QUERIES);
  return {
    seed: draws.random.integer(0, 2 ** 31),
    commands: commands.map(({ value }) => value),
    pauses: commands.map(() => draws.pause()),
    snapshotAfter,
    queries: queries.map(({ value }) => value),
    contexts: {
      commands: commands.map(({ context }) => context),
      queries: queries.map(({ context }) => context),
    },
  };
}
