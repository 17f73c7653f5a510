import { builtRelease } from './releases.ts';

export { noHistory } from './releases.ts';

/** Returns the folder of the built first release, or null if the repository does not have its commit. */
export const firstRelease = (): Promise<string | null> => builtRelease('first');
