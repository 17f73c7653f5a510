// The sandbox replaces the globals and built-in modules through which users' code reads the time, draws random values and
// waits. Each replacement asks the current `Environment` for its answer, so the rules of a handler, a script and an
// application differ only in their environments, and code without one notices nothing.
import { simulateClocks } from './clocks.ts';
import { currentEnvironment, type Environment } from './environment.ts';
import { importSyncer, Patches } from './patches.ts';
import { simulateLocks } from './process/locks.ts';
import { simulateSessionStorage } from './process/session-storage.ts';
import { simulateRandomness } from './randomness.ts';
import { simulateRateLimits } from './rate-limits.ts';
import { simulateTimers } from './timers.ts';
import { simulateTimestamps } from './timestamps.ts';

/** A set of replacements. An entry point installs only the layers that it needs, because each slows some functions down. */
export type Layer = (patches: Patches<Environment>) => void;

const COMMON_LAYERS: readonly Layer[] = [
  simulateClocks,
  simulateTimestamps,
  simulateRandomness,
  simulateTimers,
  simulateRateLimits,
  simulateLocks,
  simulateSessionStorage,
];

/** The layers in the order of their installation. */
const installed = new Map<Layer, { users: number; readonly patches: Patches<Environment> }>();
let syncImports = (): void => {};

/** Installs the common layers and `further` ones while `work` lasts. Calls may overlap, and the last one restores any fake timers. */
export async function withSandbox<Result>(
  further: readonly Layer[],
  work: () => Promise<Result>,
): Promise<Result> {
  const layers = [...COMMON_LAYERS, ...further];
  if (installed.size === 0) syncImports = importSyncer();
  const uses = layers.map((layer) => installed.get(layer) ?? install(layer));
  for (const use of uses) use.users += 1;
  syncImports();
  try {
    return await work();
  } finally {
    for (const use of uses) use.users -= 1;
    removeUnusedLayers();
  }
}

function install(layer: Layer): { users: number } {
  const use = { users: 0, patches: new Patches(currentEnvironment) };
  installed.set(layer, use);
  layer(use.patches);
  return use;
}

/** Two layers can replace the same function, so the layers above an unused one are removed too, and installed again. */
function removeUnusedLayers(): void {
  const all = [...installed];
  const lowest = all.findIndex(([, { users }]) => users === 0);
  if (lowest < 0) return;
  for (const [, { patches }] of all.slice(lowest).reverse()) patches.restore();
  for (const [layer, { users, patches }] of all.slice(lowest)) {
    if (users === 0) installed.delete(layer);
    else layer(patches);
  }
  syncImports();
}
