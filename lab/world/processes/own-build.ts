import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root directory of the build that is currently running. */
export const ownBuild = resolve(fileURLToPath(new URL('../../../', import.meta.url)));
