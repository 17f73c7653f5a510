import { execFileSync } from 'node:child_process';
import fs, { chmodSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { RaftNode } from 'kontiki';
import { levelStateMachine } from 'kontiki/level';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { kontiki } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { sql } from './backup/support.ts';
import { started } from './support.ts';

const modeOf = (...path: string[]): number => statSync(join(...path)).mode & 0o777;

async function runService(directory: string, options = {}): Promise<void> {
  await (await started({ directory, thread: 'main', ...options })).close();
}

async function runLevelNode(directory: string): Promise<void> {
  const node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    transport: memoryNetwork().transport('a'),
    storage: fileStorage({ directory: join(directory, 'raft'), backend: 'level' }),
    stateMachine: levelStateMachine({ directory: join(directory, 'state'), apply() {}, query() {} }),
  });
  await node.close();
}

/** Returns the files that `git add .` would take. */
function untrackedIn(cwd: string): string[] {
  execFileSync('git', ['init', '--quiet'], { cwd });
  const args = ['ls-files', '--others', '--exclude-per-directory=.gitignore'];
  return execFileSync('git', args, { cwd, encoding: 'utf8' }).split('\n').filter(Boolean);
}

describe.skipIf(process.platform === 'win32')('the rights of other users', () => {
  it("end at a service's folders, also existing ones, and the shared directory keeps its mode", async () => {
    const directory = temporaryFolder();
    const own = ['raft', 'sql', 'standalone'];
    mkdirSync(join(directory, 'uploads'));
    for (const name of ['.', 'uploads']) chmodSync(join(directory, name), 0o755);
    await runService(directory, { sql });
    expect(own.map((name) => modeOf(directory, name) & 0o007)).toEqual([0, 0, 0]);
    for (const name of own) chmodSync(join(directory, name), 0o775);
    await runService(directory, { sql });
    expect(own.map((name) => modeOf(directory, name))).toEqual([0o770, 0o770, 0o770]);
    expect([modeOf(directory), modeOf(directory, 'uploads')]).toEqual([0o755, 0o755]);
  });

  it("end at a node's LevelDB folders, also existing ones", async () => {
    const directory = temporaryFolder();
    const databases = (): string[] =>
      (fs.readdirSync(directory, { recursive: true }) as string[])
        .filter((path) => path.endsWith('CURRENT') && !path.includes('lock'))
        .map((path) => join(directory, path, '..'));
    for (let run = 0; run < 2; run += 1) {
      await runLevelNode(directory);
      expect(databases().length).toBeGreaterThanOrEqual(2);
      expect(databases().filter((path) => (modeOf(path) & 0o007) !== 0)).toEqual([]);
      for (const path of databases()) chmodSync(path, 0o755);
    }
  });

  it('stay if `chmod` fails, and the member starts', async () => {
    const directory = temporaryFolder();
    mkdirSync(join(directory, 'raft'));
    chmodSync(join(directory, 'raft'), 0o755);
    const chmod = vi.spyOn(fs, 'chmodSync').mockImplementation(() => {
      throw Object.assign(new Error('operation not permitted'), { code: 'EPERM' });
    });
    syncBuiltinESMExports();
    onTestFinished(() => {
      chmod.mockRestore();
      syncBuiltinESMExports();
    });
    await runService(directory);
    expect(chmod).toHaveBeenCalled();
    expect(modeOf(directory, 'raft')).toBe(0o755);
  });
});

describe('git', () => {
  it("takes the application's files from a shared directory, but no data and no secret, also of an earlier release", async () => {
    const directory = temporaryFolder();
    writeFileSync(join(directory, 'app.js'), '');
    for (let run = 0; run < 2; run += 1) {
      await runService(directory, { sql });
      expect(untrackedIn(directory)).toEqual(['app.js', 'connection.json']);
      for (const name of ['raft', 'sql']) rmSync(join(directory, name, '.gitignore'));
    }
  });

  it("takes the application's own folder `sql` if the service has no database", async () => {
    const directory = temporaryFolder();
    mkdirSync(join(directory, 'sql'));
    writeFileSync(join(directory, 'sql', 'report.sql'), '');
    await runService(directory);
    expect(untrackedIn(directory)).toContain('sql/report.sql');
  });

  it("takes neither a node's data nor the keys of `kontiki certs`", async () => {
    const directory = temporaryFolder();
    await runLevelNode(directory);
    expect(await kontiki('certs', join(directory, 'certs'), '--members', 'n1')).toMatchObject({ code: 0 });
    expect(
      untrackedIn(directory).filter((path) => !path.endsWith('.pem') && path !== 'certs/.gitignore'),
    ).toEqual([]);
  });
});
