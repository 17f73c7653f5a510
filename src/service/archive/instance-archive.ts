import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { AdminSettings } from '../../client/admin/admin-servers.ts';
import { InvalidOptions } from '../../common/errors.ts';
import { aPositiveInteger, assertOptions } from '../../common/option-checks.ts';
import type { PlainLogger } from '../../common/plain-logger.ts';
import { nodeDisk } from '../../platform/files/node-disk.ts';
import { writeIgnoreFile } from '../../platform/files/own-folder.ts';
import { labHooks } from '../../platform/lab-hooks.ts';
import { expecting, formatValue } from '../../raft/option-validation.ts';
import { backupServers } from '../backup/instance-backups.ts';
import { type ArchiveOptions, isUrl } from '../options.ts';
import { runArchive } from './archive.ts';

interface Instance {
  /** Reaches all members, beginning with the instance's own. */
  readonly settings: AdminSettings;
  readonly logger: PlainLogger;
  readonly closing: AbortSignal;
}

/** Carries out `Service.archive`. */
export function archiveFrom(
  { settings, logger, closing }: Instance,
  directory: string | URL,
  options: ArchiveOptions,
): Promise<void> {
  assertOptions(options, {
    keepMs: aPositiveInteger,
    signal: expecting('an AbortSignal', (signal) => signal instanceof AbortSignal),
  });
  const path = isUrl(directory) ? fileURLToPath(directory.href) : directory;
  if (typeof path !== 'string' || path === '')
    throw new InvalidOptions([`archive: expected the path of a folder, found ${formatValue(directory)}`]);
  labHooks()?.checkPath('backup', path);
  const folder = resolve(path);
  return runArchive({
    folder,
    disk: nodeDisk(),
    writeIgnoreFile,
    servers: backupServers(settings),
    keepMs: options.keepMs,
    signal: AbortSignal.any([closing, options.signal ?? closing]),
    log: {
      info: (message) => logger.info({ folder }, message),
      warn: (message) => logger.warn({ folder }, message),
    },
  });
}
