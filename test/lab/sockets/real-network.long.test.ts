// Every attempt aims at a server that this file has started, and that server must get nothing.
import dgram from 'node:dgram';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import net from 'node:net';
import { join } from 'node:path';
import tls from 'node:tls';
import { simulate } from 'kontiki/lab';
import { request } from 'undici';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { failureOf, nothing } from './support.ts';

const host = '127.0.0.1';

it('no form of connection reaches a real server, and each refusal names an alternative', async () => {
  let arrivals = 0;
  const count = (): void => {
    arrivals += 1;
  };
  const path =
    process.platform === 'win32' ? `\\\\.\\pipe\\kontiki-${process.pid}` : join(temporaryFolder(), 'socket');
  const server = http.createServer((_request, response) => response.end()).listen(0, host);
  const [unix, udp] = [net.createServer(count).listen(path), dgram.createSocket('udp4', count).bind(0, host)];
  onTestFinished(() => void [server.close(), unix.close(), udp.close()]);
  await Promise.all([server, unix, udp].map((one) => once(one, 'listening')));
  const [{ port }, udpPort] = [server.address() as net.AddressInfo, udp.address().port];
  const get = async () => once((await once(http.get({ host, port }), 'response'))[0].resume(), 'end');
  // This leaves a real connection in the pool of the global agent.
  await get();
  server.on('connection', count).on('request', count);
  const saved = { tls: tls.connect, get: http.get, connect: net.Socket.prototype.connect };
  const attempts: [() => unknown, RegExp][] = [
    [() => net.connect(port, host), /a connection to 127.0.0.1:\d+ .*Start the server as a worker/],
    [() => tls.connect(port, host), /a connection to 127.0.0.1/],
    [
      () => http.get({ host, port }).on('error', nothing),
      /a request to http:\/\/127.0.0.1.*the option `fetch`/,
    ],
    [() => saved.get({ host, port }).on('error', nothing), /a request to http:/],
    [() => saved.tls(port, host), /TCPWRAP/],
    [() => new tls.TLSSocket(undefined as never).connect(port, host), /TCPWRAP/],
    [() => Reflect.apply(saved.connect, new net.Socket(), [port, host]).on('error', nothing), /TCPWRAP/],
    [() => net.connect(path), /a Unix socket .*Use a TCP port/],
    [() => net.createServer().listen(`${path}2`), /a Unix socket/],
    [() => dgram.createSocket('udp4').send('a', udpPort, host), /UDP is not simulated: use TCP/],
    [() => http2.connect(`http://${host}:${port}`), /HTTP\/2 is not simulated: use HTTP\/1.1/],
    [() => new WebSocket(`ws://${host}:${port}`), /new WebSocket.*use the package ws/],
    [() => request(`http://${host}:${port}`), /the package undici .*Use the global fetch\(\)/],
  ];
  for (const [attempt, refusal] of attempts) {
    const test = simulate({ runs: 1, faults: [] }, async (lab) => {
      lab.worker(attempt);
      await lab.sleep(1000);
    });
    expect.soft((await failureOf(test)).message, String(attempt)).toMatch(refusal);
  }
  // The server counts this request after any that came before it.
  await get();
  expect(arrivals).toBe(1);
});
