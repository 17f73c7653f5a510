import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it } from 'vitest';
import { packageFolder } from '../../../src/tooling/package.ts';

/** These names say that a constant is a duration, which virtual time reaches, or a part of a format. */
const NO_THRESHOLD =
  /_MS(_MAX|_PER_LOG)?$|MAGIC|[vV]ersion$|VERSION|FORMAT|_AT$|FLAG|_TABLE$|HEAD_BYTES$|HeadBytes$/;

/** The numbers that the fuzzer does not draw, as `file:name`, by reason. */
const FIXED: Readonly<Record<string, readonly string[]>> = {
  'divides the reserve, which already follows the size of each simulated disk': [
    'snapshot-room:MEASUREMENTS_PER_RESERVE',
  ],
  'is part of a stored format or a protocol': [
    'backup-format:BACKUP_TRAILER_BYTES',
    'block-header:RUN_BYTES',
    'block-header:headerLengthMin',
    'client-records:pieceBytes',
    'client-records:recordFrameBytesMax',
    'dialled-connection:CHANNEL_ID_MAX',
    'identity-file:SEED',
    'level:NUMBER_BYTES',
    'library-format:CONTENT_PART_BYTES',
    'library-format:RECORD_BYTES',
    'library-format:SEED_BYTES',
    'library-format:STAMP_BYTES',
    'route:routeValueCount',
    'segment-scan:SECTOR_BYTES',
    'slot-file:SLOT_BYTES',
    'snapshot-format:RECORD_SPACE_BYTES',
    'time-record:FIRINGS_MAX',
  ],
  'bounds valid input, so a smaller value would refuse a correct run': [
    'backup-format:HEADER_BYTES_MAX',
    'client-multiplexer:REASON_LENGTH_MAX',
    'client-multiplexer:channelsMax',
    'entries:entriesPerMessageMax',
    'file-storage-options:SEGMENT_BYTES_MIN',
    'file-storage:SEGMENT_BYTES_MAX',
    'handshake:handshakeBytesMax',
    'header-writer:TEXT_BYTES_MAX',
    'log-records:NAME_MAX',
    'membership:bootstrapMembersMax',
    'membership:memberTextMax',
    'membership:metadataKeysMax',
    'message-sizes:COMMAND_BYTES_MAX',
    'segment-scan:HEADER_BYTES_MAX',
    'snapshot-format:RECORD_BYTES_MAX',
  ],
  'ends a connection or a replica when it is exceeded, so a smaller value would break the promises of progress':
    [
      'admission:PENDING_HANDSHAKES_MAX',
      'client-room:CLIENTS_SHARE',
      'client-room:CLIENT_BYTES',
      'client-room:OPERATORS_RESERVE',
      'errors:QUARANTINES_MAX',
      'inbound:UNREAD_BYTES_MAX',
      'silence-watch:BYTES_PER_MS_MIN',
      'transport:RESERVED_CONNECTIONS',
    ],
  'is the default of an option that scenarios set': [
    'file-storage:SCRUB_BYTES_PER_SECOND',
    'file-storage:SEGMENT_BYTES',
    'frame:defaultFrameBytesMax',
    'space-watch:RESERVE_BYTES',
  ],
  'is a ratio, which applies to small data too': [
    'compression:SKIP_FACTOR_STEP',
    'dialled-connection:TIMEOUT_FACTOR_MAX',
    'files:APART_SHARE_MIN',
    'files:COMMITS_AHEAD',
    'reclaim-files:LIVE_FRACTION_MAX',
    'snapshot-sizes:AMPLE_FACTOR',
    'space-watch:POLLS_PER_RESERVE_MAX',
    'space-watch:RESERVE_DISK_DIVISOR',
    'spare-space:FREE_SHARE_MAX',
  ],
  'is small already': [
    'byte-writer:BYTEWISE_COPY_BYTES_MAX',
    'keep-alive:SILENT_TICKS_MAX',
    'served-connection:STALLED_TICKS_MAX',
    'shard:PACKED_AHEAD',
    'silence-probe:LOST_ATTEMPTS_MAX',
    'string-cache:HASHED_BYTES',
    'unreadable:ATTEMPTS',
  ],
  'belongs to TLS, which the simulator does not run': [
    'authorities:CHAIN_LENGTH_MAX',
    'certificate-writer:CONTEXT_SPECIFIC',
    'handshake-pacer:STARTS_PER_TURN_MAX',
    'secret:LENGTH_MIN',
    'secret:REMEMBERED_MAX',
    'secret:SECRETS_MAX',
    'tls:AWAITED_BYTES_MAX',
    'tls:TLS_FIRST_BYTE',
    'x509:KEY_BITS_MIN',
  ],
};

/** Returns each constant of a module whose value begins with a number. */
function numericConstants(folder: string): string[] {
  const root = join(packageFolder, folder);
  return readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.startsWith('conformance'))
    .flatMap((path) =>
      [...readFileSync(join(root, path), 'utf8').matchAll(/^(?:export )?const (\w+)(?:: \w+)? = \(*\d/gm)]
        .filter(([, name]) => !NO_THRESHOLD.test(name))
        .map(([, name]) => `${basename(path, '.ts')}:${name}`),
    );
}

// A new threshold belongs in src/platform/sizes.ts. The compiler then demands its small values in lab/scenarios/features/sizes.
it('each number in the storage and the transport is a size that the fuzzer draws, or has a reason to be fixed', () => {
  const found = ['src/storage', 'src/transport'].flatMap(numericConstants);
  expect(found.sort()).toEqual(Object.values(FIXED).flat().sort());
});
