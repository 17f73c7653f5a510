import type { MigrationHooks } from '../../node/base/migrations.ts';
import type { NodePlugin } from '../../node/runtime/plugin.ts';
import { RELEASE } from '../../platform/release.ts';
import { MigrationWarnings } from './migration-warnings.ts';

/** Returns the plugin of an SQLite state machine that runs its commands on the replica's thread. */
export function migrationPlugin(migrations: MigrationHooks): NodePlugin {
  return {
    release: RELEASE,
    sharesNoState: true,
    migrations,
    start: ({ actions }) => ({ services: [new MigrationWarnings(migrations, actions.emit)] }),
  };
}
