// A register on three servers, after Attiya, Bar-Noy and Dolev, with bugs that can be planted.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkHistory, History, registers, simulate } from 'kontiki/lab';

const SERVERS = ['w1', 'w2', 'w3'];
const nothing = () => {};
const onLines = (socket, listener) =>
  createInterface({ input: socket })
    .on('error', nothing)
    .on('line', (line) => line.endsWith('}') && listener(JSON.parse(line)));

function server(_self, { world: { bug }, directory }) {
  const file = `${directory}/state`;
  let state = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : { version: 0, value: null };
  const serve = (socket) =>
    onLines(socket, ({ id, type, version, value }) => {
      if (type === 'store' && version > state.version) {
        state = { version, value };
        if (bug !== 'forgets in a crash') writeFileSync(file, JSON.stringify(state));
      }
      socket.write(`${JSON.stringify({ id, ...state })}\n`);
    });
  net.createServer(serve).listen(7000);
}

/** Returns a function that sends a message to all servers, and resolves with the first `count` answers. */
function connect() {
  const [sockets, waiting] = [new Map(), new Map()];
  const open = (host) => {
    const socket = net.connect(7000, host).on('close', () => sockets.delete(host));
    onLines(socket, (answer) => waiting.get(answer.id)?.(answer));
    return socket;
  };
  return (message, count) =>
    new Promise((resolve, reject) => {
      const [id, answers] = [waiting.size, []];
      waiting.set(id, (answer) => answers.push(answer) === count && resolve([...answers]));
      setTimeout(reject, 1000, new Error('no quorum'));
      for (const host of SERVERS)
        sockets.getOrInsertComputed(host, open).write(`${JSON.stringify({ id, ...message })}\n`);
    });
}

async function client({ id }, { world }) {
  const ask = connect();
  const write = (value) =>
    ask({ type: 'store', version: value, value }, world.bug === 'has no quorum' ? 1 : 2);
  const read = async () => {
    const [latest] = (await ask({ type: 'load' }, 2)).sort((a, b) => b.version - a.version);
    if (world.bug !== 'does not write back')
      await ask({ type: 'store', version: latest.version, value: latest.value }, 2);
    return latest.value;
  };
  for (; ; await sleep(id === 'w4' ? 1000 : 100 + 500 * Math.random())) {
    const value = id === 'w4' ? ++world.written : undefined;
    const input = value === undefined ? { op: 'read', key: 'x' } : { op: 'write', key: 'x', value };
    await world.history.record(input, () => (value === undefined ? read() : write(value))).catch(nothing);
  }
}

export const test = (bug, options) =>
  simulate(options, async (lab) => {
    const world = { bug, written: 0, history: new History() };
    for (const main of [server, server, server, client, client, client]) lab.worker(main, world);
    await lab.sleep(10_000);
    checkHistory(world.history, registers);
  });

if (import.meta.main)
  console.log(await test(process.argv[2], { replay: process.argv[3] }).catch(({ message }) => message));
