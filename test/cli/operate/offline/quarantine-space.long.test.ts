import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { GroupStorage } from '../../../../src/host/group-storage.ts';
import { SharedStorage } from '../../../../src/host/shared-storage.ts';
import { nodeClock } from '../../../../src/platform/system/node-clock.ts';
import { fileStorage } from '../../../../src/storage/index.ts';
import { DIST } from '../../../service/support.ts';
import { kontiki } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const LOG_KIB = 3072;
const sharedIn = (directory, backend) =>
  new SharedStorage(fileStorage({ directory, backend }), 'a', nodeClock(), () => {});

/** Returns a host's directory in which each group has a quarantined log, and a current one of the same size. */
async function withQuarantined(backend, groups) {
  const directory = temporaryFolder();
  const shared = sharedIn(directory, backend);
  const fill = async (group, request = {}) => {
    const instance = await new GroupStorage(shared, group, { bytes: randomBytes }).open({
      id: 'a',
      ...request,
    });
    await instance.adoptCluster('00000000000000aa');
    await (await instance.openLog(group)).write({
      writeId: { boot: 1, sequence: 1 },
      hardState: { term: 1, votedFor: null },
      entries: [{ kind: 'command', index: 1, term: 1, payload: randomBytes(LOG_KIB * 1024) }],
    });
    await instance.close();
  };
  for (const group of groups) await fill(group);
  const forget = (await shared.open()).identity.incarnation;
  for (const group of groups) await fill(group, { forget, quarantineReason: 'it was rolled back' });
  await shared.close();
  return directory;
}

/** Runs a script in a copy of the directory on a small volume, which only that script can see. */
function onOwnVolume(directory, script) {
  const prepare = 'mount -t tmpfs -o size=32m tmpfs "$1"; cd "$1"; cp -r "$0"/. .';
  const words = [
    `${prepare}; ${script}`,
    directory,
    temporaryFolder(),
    process.execPath,
    join(DIST, 'cli/main.js'),
  ];
  return spawnSync('unshare', ['-rm', 'sh', '-ec', ...words], { encoding: 'utf8' });
}

it.for([
  ['files', 'TMPDIR="$1"'],
  ['level', ''],
])(
  'on a full volume, a quarantined log of the %s backend is deleted, and its space is freed',
  async ([backend, variables], { skip }) => {
    if (onOwnVolume(temporaryFolder(), 'true').status !== 0) skip('this system has no private mounts');
    const { status, stdout, stderr } = onOwnVolume(
      await withQuarantined(backend, ['g']),
      `head -c 32M /dev/zero > filler 2> /dev/null || true
     ${variables} "$2" "$3" quarantine . --delete g
     rm filler; "$2" "$3" verify .; du -sk .`,
    );
    expect([status, stderr]).toEqual([0, '']);
    expect(Number(/(\d+)\t\.\n$/.exec(stdout)[1]) / LOG_KIB).toBeCloseTo(1, 0);
  },
);

it('warns of space that another log still holds, and keeps the spare space until the last quarantined log goes', async () => {
  const directory = await withQuarantined('files', ['g', 'h']);
  expect(await kontiki('quarantine', directory, '--delete', 'g')).toMatchObject({
    code: 0,
    err: expect.stringContaining('MiB are not free yet'),
  });
  expect(existsSync(join(directory, 'spare-space'))).toBe(true);
  const shared = sharedIn(directory, 'files');
  await shared.remove('h').finally(() => shared.close());
  expect(existsSync(join(directory, 'spare-space'))).toBe(false);
});
