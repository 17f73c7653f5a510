import type { MigrationHooks } from '../../node/base/migrations.ts';
import { type NodePlugin, whileUnwrapped } from '../../node/runtime/plugin.ts';
import { RELEASE } from '../../platform/release.ts';
import { MigrationWarnings } from './migration-warnings.ts';

/** Returns the plugin of an SQLite state machine that runs its commands on the replica's thread. */
export function migrationPlugin(
  migrations: MigrationHooks,
  machine: Parameters<typeof whileUnwrapped>[0],
): NodePlugin {
  return {
    release: RELEASE,
    sharesNoState: whileUnwrapped(machine),
    migrations,
    start: ({ actions }) => ({ services: [new MigrationWarnings(migrations, actions.emit)] }),
  };
}
