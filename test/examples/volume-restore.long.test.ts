import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { Guide } from '../../tools/operations-campaign/guide.ts';
import { temporaryFolder } from '../support/folders.ts';

/** These functions run a container's command on this machine, and ignore all other commands. */
const STAND_INS = `
docker() { test "$2" = run || return 0; shift 5; "$@"; }
kubectl() { test "$1" = exec || return 0; while test "$1" != --; do shift; done; shift; "$@"; }
`;

it.skipIf(process.platform === 'win32').each([
  ['docker compose run --rm --no-TTY', 'n1'],
  ['kubectl exec --stdin', 'app-0'],
])(
  'the loop with `%s` replaces the data in a volume only once the restored data has arrived',
  (command, id) => {
    const cwd = temporaryFolder();
    const write = (path: string, text: string): void => {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      writeFileSync(join(cwd, path), text);
    };
    const loop = new Guide(['containers.md']).block(command).replace(/for id in [^;]+/, `for id in ${id}`);
    const runLoop = (): string[] => {
      spawnSync('bash', ['-c', STAND_INS + loop.replaceAll('/data', './volume')], { cwd });
      return [readFileSync(join(cwd, 'volume/raft/identity'), 'utf8'), ...readdirSync(join(cwd, 'volume'))];
    };
    write('volume/raft/identity', 'former');
    write('volume/sql/state.db', 'former');
    expect(runLoop()).toEqual(expect.arrayContaining(['former', 'sql']));
    write(`restored/${id}/raft/identity`, 'restored');
    expect(runLoop()).toEqual(['restored', 'raft']);
  },
);
