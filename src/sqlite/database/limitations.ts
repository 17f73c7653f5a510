import type { SqlDatabaseOptions } from './commands/options.ts';

/** Warns of the valid options with which a replica lacks something that it will need one day. */
export function warnOfLimitations({ migrations }: SqlDatabaseOptions): void {
  const at = Array.isArray(migrations) ? migrations.findIndex((step) => typeof step === 'function') : -1;
  if (at >= 0)
    process.emitWarning(
      `migration ${at + 1} is a function, so all writes run on the replica's thread, where writeTimeoutMs and ` +
        'memoryBytesMax cannot stop them. To keep these limits, write the step as SQL before it is applied',
      { type: 'KontikiWarning' },
    );
}
