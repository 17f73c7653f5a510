import { defaultRaftOptions, snapshotPolicy } from 'kontiki';
import { expect, it } from 'vitest';
import { PENDING_REQUESTS_MAX, REQUEST_TIMEOUT_MS } from '../../src/node/assembly.ts';
import { COMMAND_BYTES_MAX } from '../../src/node/options.ts';
import { resolveSessionLimits } from '../../src/node/sessions/session-limits.ts';
import { fileStorageSettings } from '../../src/storage/disk/file-storage.ts';
import { tcpSettings } from '../../src/transport/tcp-settings.ts';
import surface from '../fixtures/0.1.0-1/surface.json' with { type: 'json' };

// What the options of 0.1.0-1 mean when they are not said (docs/promises.md).

const MiB = 1024 * 1024;

it('the options of the core', () => {
  expect(defaultRaftOptions).toMatchObject(surface.defaultRaftOptions);
});

it('the options of a node and of its sessions', () => {
  expect(REQUEST_TIMEOUT_MS).toBe(10_000);
  expect(PENDING_REQUESTS_MAX).toBe(65_536);
  expect(COMMAND_BYTES_MAX).toBe(16 * MiB);
  expect(resolveSessionLimits({})).toEqual({
    timeoutMs: 3_600_000,
    window: 128,
    sessionsMax: 10_000,
    resultBytesMax: 64 * MiB,
    timeStepMaxMs: 10_000,
  });
});

it('the policy of snapshots: every 10,000 entries or 64 MiB, with 1,000 kept behind', () => {
  const { due, keepEntries } = snapshotPolicy();
  expect(keepEntries).toBe(1_000);
  const after = (index: number, bytesSince: number) => due({ index, entriesSince: 1, bytesSince });
  expect([after(9_999, 0), after(10_000, 0), after(20_000, 0)]).toEqual([false, true, true]);
  expect([after(1, 64 * MiB - 1), after(1, 64 * MiB)]).toEqual([false, true]);
});

it('the options of fileStorage', () => {
  expect(fileStorageSettings({ directory: 'n1' })).toMatchObject({
    backend: 'files',
    codec: 'none',
    shards: 1,
    segmentBytes: 64 * MiB,
    scrub: { intervalMs: 3_600_000, bytesPerSecond: 4 * MiB },
    // As much as docs/disk-space.md says.
    reserveBytes: null,
  });
});

it('the options of tcpTransport', () => {
  expect(tcpSettings({ listen: '127.0.0.1:0' })).toMatchObject({
    advertise: null,
    queueBytesMax: 16 * MiB,
    frameBytesMax: 64 * MiB,
    handshakeTimeoutMs: 5_000,
    keepAliveMs: 2_000,
    reconnectFromMs: 50,
    reconnectToMs: 2_000,
  });
});
