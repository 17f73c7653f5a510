import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { newSecret } from '../../src/transport/tcp/tls/secret.ts';
import { temporaryFolder } from '../support/folders.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const hasIpv6 = Object.values(networkInterfaces()).some((list) =>
  list?.some(({ address }) => address === '::1'),
);
/** On Windows, `kill` ends a process without running its signal handlers. */
const hasSignals = process.platform !== 'win32';

type Example = 'counters' | 'kv';

interface Server {
  readonly child: ChildProcess;
  readonly port: number;
  /** Resolves with the exit code, or with the signal that killed the process. */
  readonly exited: Promise<number | string>;
}

/** Starts an example as a cluster of one server, whose HTTP address has the given host. */
async function start(
  example: Example,
  host: string,
  env: NodeJS.ProcessEnv = {},
  raftHost = host,
): Promise<Server> {
  // Use a directory inside the package, so that `kontiki` resolves to the build.
  const cwd = temporaryFolder(join(root, '.kontiki'));
  const [raftPort, port = 0] = await freePorts(2);
  const self = { id: 'n1', address: `${raftHost}:${raftPort}`, http: `${host}:${port}` };
  cpSync(join(root, 'examples', 'counters'), cwd, { recursive: true });
  writeFileSync(join(cwd, 'members.mjs'), `export const members = ${JSON.stringify([self])};`);
  const kv = join(root, 'dist/examples/kv/server.js');
  const args =
    example === 'counters'
      ? ['server.mjs', 'n1']
      : [kv, '--id', 'n1', '--dir', 'data', '--members', `n1=${self.address}/${self.http}`];
  const child = spawn(process.execPath, args, {
    cwd,
    env: { ...process.env, HOST: undefined, KONTIKI_SECRET: undefined, ...env },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const exited = once(child, 'exit').then(([code, signal]) => code ?? signal);
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  return { child, port, exited };
}

/** Waits until the server answers an HTTP request at `host`. Returns false if it exits first. */
async function answersAt(host: string, { child, port }: Server): Promise<boolean> {
  while (child.exitCode === null) {
    const response = await fetch(`http://${host}:${port}/ready`, { method: 'HEAD' }).catch(() => null);
    if (response !== null) return true;
    await sleep(50);
  }
  return false;
}

describe.each<Example>(['counters', 'kv'])('the %s server', (example) => {
  it.runIf(hasIpv6)('listens on an IPv6 address', async () => {
    expect(await answersAt('[::1]', await start(example, '[::1]'))).toBe(true);
  });

  it('listens beyond the loopback only with KONTIKI_SECRET', async () => {
    const secured = await start(example, '127.0.0.1', { KONTIKI_SECRET: newSecret() }, '0.0.0.0');
    expect(await answersAt('127.0.0.1', secured)).toBe(true);
    expect(await (await start(example, '127.0.0.1', {}, '0.0.0.0')).exited).toBe(1);
  });

  it.runIf(hasSignals)('exits on SIGTERM although a client stays connected', async () => {
    const server = await start(example, '127.0.0.1');
    await answersAt('127.0.0.1', server);
    const client = connect(server.port, '127.0.0.1').on('error', () => {});
    onTestFinished(() => void client.destroy());
    // The response shows that the server has accepted the connection. The second request never ends.
    client.write('HEAD /ready HTTP/1.1\r\nHost: n1\r\n\r\nHEAD /ready HTTP/1.1\r\n');
    await once(client, 'data');
    const trickle = setInterval(() => client.write('Still: here\r\n'), 500);
    onTestFinished(() => clearInterval(trickle));
    server.child.kill('SIGTERM');
    expect(await server.exited).toBe(0);
  });

  // The first process of a container would ignore the signal that kills this one if it has no handler.
  it.runIf(hasSignals)('handles a SIGTERM that arrives while the node is opening', async () => {
    const openForever = `
      import { RaftNode } from '${pathToFileURL(join(root, 'dist/bundle/index.js'))}';
      RaftNode.open = () => new Promise(() => {
        setInterval(() => {}, 1000);
        process.kill(process.pid, 'SIGTERM');
      });`;
    const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(openForever)}`;
    const server = await start(example, '127.0.0.1', { NODE_OPTIONS });
    expect(await server.exited).toBe(0);
  });
});

it.runIf(hasIpv6).each(['::1', '[::1]'])('the counters server listens on HOST=%s', async (HOST) => {
  expect(await answersAt('[::1]', await start('counters', 'localhost', { HOST }))).toBe(true);
});
