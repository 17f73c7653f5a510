// Starts three instances on this machine. Ctrl-C stops them. Their data stays in the `data` folder.
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const server = fileURLToPath(new URL('server.mjs', import.meta.url));
const endpoints = 'n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003';

function startMember(number) {
  const env = {
    ...process.env,
    KONTIKI_ENDPOINTS: endpoints,
    KONTIKI_ID: `n${number}`,
    KONTIKI_DIRECTORY: `data/n${number}`,
    PORT: `800${number}`,
  };
  const child = spawn(process.execPath, [server], { env, stdio: 'inherit' });
  // Exit with code 0 only if every instance shuts down cleanly.
  child.on('exit', (code) => {
    process.exitCode ||= code ?? 1;
  });
  return child;
}

const children = [1, 2, 3].map(startMember);

// The terminal sends Ctrl-C to the instances too, so ignore it here and wait for them to exit.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => {
  for (const child of children) child.kill('SIGTERM');
});

// In Windows PowerShell, `curl` is the name of another command.
const curl = process.platform === 'win32' ? 'curl.exe' : 'curl';
console.log(`Once the instances have printed their addresses, try this in another terminal:
  ${curl} -X PUT -H "content-type: text/plain" -d on http://127.0.0.1:8001/flags/dark-mode
  ${curl} http://127.0.0.1:8002/flags
  ${curl} -X POST http://127.0.0.1:8003/visits/ada
  ${curl} http://127.0.0.1:8003/report
  ${curl} http://127.0.0.1:8001/metrics
  npx kontiki status --endpoints ${endpoints}

To watch the service in a browser, open the address that this prints:
  npx kontiki console --endpoints ${endpoints}`);
