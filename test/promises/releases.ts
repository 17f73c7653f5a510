import { type ReleaseName, releaseNames } from '../../tools/releases.ts';

export { builtRelease, noHistory, type ReleaseName, releaseNames } from '../../tools/releases.ts';

/**
 * Returns whether this run includes the slow tests in which a release shares a cluster with the current code. Of the
 * releases that have services, the gate runs the first and the latest, and `releases.campaign.ts` those in between.
 * The full gate also runs the one before the latest.
 */
export function isMixedInThisRun(name: ReleaseName): boolean {
  if (process.env.KONTIKI_RELEASES === 'previous') return name === releaseNames.at(-2);
  const isInBetween = releaseNames.slice(releaseNames.indexOf('0.3.0') + 1, -1).includes(name);
  return isInBetween === (process.env.KONTIKI_RELEASES === 'in-between');
}
