#!/usr/bin/env node
// Starts a local cluster of three replicas, each in its own process. A replica that exits is not restarted.
import { type ChildProcess, spawn } from 'node:child_process';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command as CommandLine, Option } from 'commander';
import { formatMembers, type KvMember } from './member-list.ts';

const SERVER = fileURLToPath(new URL('./server.js', import.meta.url));

interface Options {
  readonly backend: string;
  readonly dir: string;
  readonly port: string;
}

await new CommandLine('kv-cluster')
  .description(
    'Run three replicas of the key-value server on this machine. Ctrl-C stops them and keeps their data.',
  )
  .addOption(
    new Option('--backend <name>', 'storage backend for the logs')
      .choices(['files', 'level'])
      .default('files'),
  )
  .option('--dir <directory>', 'parent directory for the data of the replicas', 'data')
  .option('--port <port>', 'base port: HTTP uses port+1 to port+3, and Raft uses port+11 to port+13', '8000')
  .action((options: Options) => start(options))
  .parseAsync();

function start({ backend, dir, port }: Options): void {
  const base = Number(port);
  const members: KvMember[] = [1, 2, 3].map((n) => ({
    id: `n${n}`,
    raft: `127.0.0.1:${base + 10 + n}`,
    http: `127.0.0.1:${base + n}`,
  }));
  const children: ChildProcess[] = members.map(({ id }) => {
    const directory = resolve(join(dir, id));
    const child = spawn(
      process.execPath,
      [SERVER, '--id', id, '--members', formatMembers(members), '--dir', directory, '--backend', backend],
      { stdio: 'inherit' },
    );
    child.on('exit', (code, signal) => {
      console.error(
        `${id} exited (${signal ?? `code ${code}`}); the cluster stays available while a majority is running`,
      );
      if (code !== 0) process.exitCode = 1;
    });
    return child;
  });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      // On Windows the console sends Ctrl-C to the replicas, and `kill` would end them before they have closed.
      if (process.platform === 'win32') return;
      for (const child of children) child.kill(signal);
    });
  }
  // In Windows PowerShell, `curl` is the name of another command.
  const curl = process.platform === 'win32' ? 'curl.exe' : 'curl';
  console.error(`try: ${curl} -L -X PUT -d hello http://${members[0]?.http}/keys/greeting`);
  console.error(`     ${curl} -L http://${members[1]?.http}/keys/greeting`);
}
