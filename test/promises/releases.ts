export { builtRelease, noHistory, type ReleaseName, releaseNames } from '../../tools/releases.ts';
