// Starts all servers on this machine. Ctrl-C stops them. Their data stays in the `data` folder.
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { members } from './members.mjs';

const server = fileURLToPath(new URL('server.mjs', import.meta.url));
const children = members.map(({ id }) => spawn(process.execPath, [server, id], { stdio: 'inherit' }));
// Exit with code 0 only if every server shuts down cleanly.
for (const child of children) {
  child.on('exit', (code) => {
    process.exitCode ||= code ?? 1;
  });
}
// The terminal sends Ctrl-C to the servers too, so ignore it here and wait for them to exit.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => {
  for (const child of children) child.kill('SIGTERM');
});
// In Windows PowerShell, `curl` is the name of another command.
const curl = process.platform === 'win32' ? 'curl.exe' : 'curl';
console.log(`Once a leader is elected, try this in another terminal:
  ${curl} -X POST "http://${members[0].http}/apples?by=5"
  ${curl} http://${members[1].http}/apples
  npx kontiki status --config kontiki.yaml

To watch the cluster in a browser, open the address that this prints:
  npx kontiki console --config kontiki.yaml`);
