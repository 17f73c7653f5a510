import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { DIST } from '../../../service/support.ts';
import { temporaryFolder } from '../../../support/folders.ts';

/** Creates a project with these files. It lies inside the package, so it imports the build as `kontiki`. */
export function projectWith(files: Record<string, string>, variables: Record<string, string> = {}) {
  const [cwd, tmp] = [temporaryFolder(DIST), temporaryFolder()];
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  const kontiki = (...args: string[]) => {
    const env = { ...process.env, TMPDIR: tmp, NO_COLOR: '1', ...variables };
    const child = spawn(process.execPath, [join(DIST, 'cli/main.js'), ...args], { cwd, env });
    onTestFinished(() => void child.kill('SIGKILL'));
    const ended = Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)]);
    return Object.assign(
      ended.then(([[code], out, err]) => ({ code, output: out + err })),
      { child },
    );
  };
  return { kontiki, cwd, tmp, read: (name: string) => readFileSync(join(cwd, name), 'utf8') };
}

/** Answers each request with its date and the KONTIKI_ZONE that it sees, and records its process id. */
export const SERVER = `import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { start } from 'kontiki/service';
appendFileSync('pids', process.pid + ' ');
await start({ handleSignals: true });
createServer((request, response) => {
  if (request.url === '/exit') process.exit(9);
  response.end(JSON.stringify({ now: new Date().getTime(), zone: process.env.KONTIKI_ZONE }));
}).listen(process.env.PORT, '127.0.0.1');`;

/** Defines `parts`, `members` and `stateMachine`, with which a program opens a node or a host as the lab's member. */
export const NODE_PARTS = `import { RaftHost, RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
const { env } = process;
const members = env.KONTIKI_ENDPOINTS.split(',').map((one) => one.split('=')).map(([id, address]) => ({ id, address }));
const parts = {
  id: env.KONTIKI_ID,
  storage: fileStorage({ directory: env.KONTIKI_DIRECTORY }),
  transport: tcpTransport({ listen: env.KONTIKI_LISTEN }),
};
const stateMachine = { apply() {}, query() {} };`;
