import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { setGlobalProxyFromEnv } from 'node:http';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { validateToxiproxy } from '../../../cli/lab/scenarios/world.ts';
import { runProgram } from '../../../cli/program.ts';
import { Toxiproxy } from '../../../lab/worlds/toxiproxy/server.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { testMachine } from '../cli/test-machine.ts';
import { echo, startToxiproxy, TestClient, upstream } from './fixtures.ts';

const run = (machine: ReturnType<typeof testMachine>, ...args: string[]): Promise<number> =>
  runProgram(['toxiproxy', ...args], machine, () => Promise.reject(new Error('no scenario should be run')));

it('`kontiki toxiproxy` serves the API with the proxies from --config until Ctrl-C', async () => {
  const machine = testMachine();
  const config = join(temporaryFolder(), 'proxies.json');
  writeFileSync(config, '[{"name":"p","upstream":"127.0.0.1:1","listen":"127.0.0.1:0"}]');
  const code = run(machine, '--port', '0', '--config', config, '--seed', '7');
  await expect
    .poll(() => machine.printed.join(''), { timeout: 30_000 })
    .toMatch(/^Toxiproxy's API is at http:\S+\. Press Ctrl-C to stop\.\n$/);
  const url = /http:\S+\d/.exec(machine.printed.join(''))?.[0];
  expect(await (await fetch(`${url}/proxies/p`)).json()).toMatchObject({ name: 'p', enabled: true });
  machine.interrupt();
  expect([await code, machine.listening()]).toEqual([130, false]);
  await expect(fetch(`${url}/version`)).rejects.toThrow();
});

it('with TOXIPROXY_AUTH_TOKEN, the API admits only that token, and the lab sends it', async () => {
  const machine = { ...testMachine(), variables: { TOXIPROXY_AUTH_TOKEN: ' secret\n' } };
  const code = run(machine, '--port', '0');
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    machine.interrupt();
    await code;
  });
  await expect.poll(() => machine.printed.join(''), { timeout: 30_000 }).toContain('requires the token');
  const [url] = /http:\S+\d/.exec(machine.printed.join(''));
  const body = '{"name":"p","upstream":"127.0.0.1:1","listen":"127.0.0.1:0"}';
  const create = (authorization) =>
    fetch(`${url}/proxies`, { method: 'POST', body, headers: { authorization } });
  for (const wrong of ['', 'secret', 'Bearer secre', 'Bearer secrets']) {
    const response = await create(wrong);
    expect([response.status, response.headers.get('www-authenticate'), await response.json()]).toEqual([
      401,
      'Bearer',
      { error: 'missing or invalid auth token', status: 401 },
    ]);
  }
  expect((await create('Bearer secret')).status).toBe(201);
  vi.stubEnv('TOXIPROXY_AUTH_TOKEN', '');
  expect(await validateToxiproxy(url)).toEqual([expect.stringContaining('set TOXIPROXY_AUTH_TOKEN')]);
  vi.stubEnv('TOXIPROXY_AUTH_TOKEN', 'secret');
  expect(await validateToxiproxy(url)).toEqual([]);
});

it('the lab reaches a Toxiproxy directly, although the process has an HTTP proxy', async () => {
  const { toxiproxy } = await startToxiproxy();
  const { address } = await upstream((socket) => socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n'));
  onTestFinished(setGlobalProxyFromEnv({ HTTP_PROXY: `http://${address}` }));
  await expect(fetch(`${toxiproxy.url}/version`).then((response) => response.json())).rejects.toThrow();
  expect(await validateToxiproxy(toxiproxy.url)).toEqual([]);
});

/** Serves these proxies with `--config` until the test ends. */
async function serve(proxies: object[]) {
  const machine = testMachine();
  const config = join(temporaryFolder(), 'proxies.json');
  writeFileSync(config, JSON.stringify(proxies));
  const code = run(machine, '--port', '0', '--config', config);
  await expect.poll(() => machine.printed.join(''), { timeout: 30_000 }).toContain('Ctrl-C');
  onTestFinished(async () => {
    machine.interrupt();
    await code;
  });
  const url = /http:\S+\d/.exec(machine.printed.join(''))?.[0];
  return { errors: machine.errors, served: await (await fetch(`${url}/proxies`)).json() };
}

it('the toxics in the file of --config apply, in the form that the API prints', async () => {
  const { address } = await upstream(echo);
  const toxic = {
    attributes: { bytes: 3 },
    name: 'few',
    type: 'limit_data',
    stream: 'downstream',
    toxicity: 1,
  };
  const { errors, served } = await serve([
    { name: 'p', listen: '127.0.0.1:0', upstream: address, enabled: true, Logger: {}, toxics: [toxic] },
  ]);
  expect([errors, served.p.toxics]).toEqual([[], [toxic]]);
  const client = new TestClient(served.p.listen);
  client.socket.write('abcdef');
  await client.ended;
  expect(client.text).toBe('abc');
});

it('an invalid toxic in the file of --config causes a warning, and the others still apply', async () => {
  const proxy = { listen: '127.0.0.1:0', upstream: (await upstream(echo)).address };
  const noop = { type: 'noop' };
  const { errors, served } = await serve([
    { ...proxy, name: 'a', toxics: [{ type: 'lag' }, noop, noop, { type: 'slicer' }, 'slow'] },
    { ...proxy, name: 'b', toxics: noop },
    { ...proxy, name: 'c', toxics: null },
  ]);
  expect(errors).toEqual(
    [
      'toxic 1 of the proxy "a" is ignored: invalid toxic type',
      'toxic 3 of the proxy "a" is ignored: toxic already exists',
      'toxic 4 of the proxy "a" is ignored: average_size must be greater than 0',
      'toxic 5 of the proxy "a" is ignored: json: cannot unmarshal string into an object',
      'the field `toxics` of the proxy "b" is ignored: it is not a list',
    ].map((warning) => `kontiki toxiproxy: ${warning}.\n`),
  );
  expect(served).toMatchObject({ a: { toxics: [noop] }, b: { toxics: [] }, c: { toxics: [] } });
});

it('an unknown field in the file of --config causes a warning, and its toxic still applies', async () => {
  const proxy = { listen: '127.0.0.1:0', upstream: (await upstream(echo)).address };
  const { errors, served } = await serve([
    { ...proxy, name: 'a', toxics: [{ type: 'latency', latency: 5, attributes: { delay: 5, JITTER: 2 } }] },
    { ...proxy, name: 'b', toxic: [], Logger: {} },
  ]);
  const why = 'a toxic of the type latency takes latency and jitter inside "attributes"';
  expect(errors).toEqual(
    [
      `the field "latency" in toxic 1 of the proxy "a" is ignored: ${why}`,
      `the attribute "delay" in toxic 1 of the proxy "a" is ignored: ${why}`,
      'the field "toxic" of the proxy "b" is ignored: a proxy has name, listen, upstream, enabled and toxics',
    ].map((warning) => `kontiki toxiproxy: ${warning}.\n`),
  );
  expect(served.a.toxics).toMatchObject([{ attributes: { latency: 0, jitter: 2 } }]);
});

it('`POST /populate` ignores toxics, as the original does', async () => {
  const { ask } = await startToxiproxy();
  const proxy = { name: 'p', listen: '127.0.0.1:0', upstream: (await upstream(echo)).address };
  const { text } = await ask('POST', '/populate', [{ ...proxy, toxics: [{ type: 'noop' }] }]);
  expect(JSON.parse(text).proxies).toMatchObject([{ name: 'p', toxics: [] }]);
});

it('a closed Toxiproxy server does not keep the process alive, even while injected faults have long timers pending', () => {
  const server = new URL('../../../dist/lab/worlds/toxiproxy/server.js', import.meta.url).href;
  const program = `
    import { connect, createServer } from 'node:net';
    import { Toxiproxy } from '${server}';
    const toxiproxy = await Toxiproxy.start({ port: 0 });
    const upstream = createServer((socket) => socket.on('error', () => {}));
    await new Promise((resolve) => upstream.listen(0, '127.0.0.1', resolve));
    const post = async (path, body) =>
      (await fetch(toxiproxy.url + path, { method: 'POST', body: JSON.stringify(body) })).json();
    const at = '127.0.0.1:' + upstream.address().port;
    const sockets = [];
    for (const [type, attribute] of [['latency', 'latency'], ['reset_peer', 'timeout']]) {
      const { listen } = await post('/proxies', { name: type, listen: '127.0.0.1:0', upstream: at });
      await post('/proxies/' + type + '/toxics', { type, stream: 'upstream', attributes: { [attribute]: 3600000 } });
      const socket = connect({ host: '127.0.0.1', port: Number(listen.split(':')[1]) });
      sockets.push(socket);
      socket.on('error', () => {}).write('x');
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
    await toxiproxy.close();
    for (const socket of sockets) socket.destroy();
    upstream.close();
    console.log('closed');`;
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program], { timeout: 30_000 });
  expect(String(output)).toBe('closed\n');
});

it('`kontiki toxiproxy` refuses an invalid option or config file, and names it', async () => {
  const folder = temporaryFolder();
  const broken = join(folder, 'broken.json');
  writeFileSync(broken, '[{"name":"p"}]');
  const output = async (...args: string[]): Promise<string> => {
    const machine = testMachine();
    expect(await run(machine, ...args)).toBe(2);
    return machine.errors.join('');
  };
  expect(await output('--port', 'x')).toMatch(
    /^--port: found "x", expected a number up to 65535\nNothing was started/,
  );
  expect(await output('--seed', 'x')).toMatch(/^--seed: found "x"/);
  expect(await output('--port', '0', '--config', join(folder, 'none.json'))).toMatch(/none\.json/);
  expect(await output('--port', '0', '--config', broken)).toMatch(
    /broken\.json: missing required field: upstream at proxy 1; expected a list such as \[/,
  );
  writeFileSync(broken, '');
  expect(await output('--port', '0', '--config', broken)).toMatch(
    /broken\.json: EOF; expected a list such as \[/,
  );
  const other = await Toxiproxy.start({ port: 0 });
  onTestFinished(() => other.close());
  const taken = new URL(other.url).port;
  expect(await output('--port', taken, '--config', broken)).toMatch(
    `--port: port ${taken} is in use, perhaps by another Toxiproxy; --port 0 picks a free port\n`,
  );
});
