import { type Sizes, sizes } from '../../../../../src/platform/sizes.ts';

export const productionSizes: Sizes = { ...sizes };

let installed: Sizes = productionSizes;

/** Makes the library use these sizes on this thread. */
export function installSizes(wanted: Sizes): void {
  if (wanted === installed) return;
  installed = wanted;
  Object.assign(sizes, wanted);
}
