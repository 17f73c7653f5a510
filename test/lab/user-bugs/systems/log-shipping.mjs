// A primary ships deposits to followers over WebSockets. The bug: a follower stores its balance and its offset in two files.
import { readFile, rename, writeFile } from 'node:fs/promises';
import { WebSocket, WebSocketServer } from 'ws';
import { load, save } from './files.mjs';

export const DEPOSITS = 20;

export function primary(_self, { directory }) {
  const file = `${directory}/log.json`;
  const log = load(file, []);
  const offsets = new Map();
  function ship() {
    for (const [socket, offset] of offsets) {
      for (const amount of log.slice(offset)) socket.send(String(amount));
      offsets.set(socket, log.length);
    }
  }
  new WebSocketServer({ port: 8080 }).on('connection', (socket, request) => {
    offsets.set(socket, Number(request.url.slice(1)));
    socket.on('error', () => {}).on('close', () => offsets.delete(socket));
    ship();
  });
  setInterval(() => {
    if (log.length === DEPOSITS) return;
    log.push(10);
    save(file, log);
    ship();
  }, 400);
}

export async function follower({ id }, { world, directory }) {
  const read = (name) => readFile(`${directory}/${name}`, 'utf8').then(JSON.parse, () => ({}));
  async function write(name, value) {
    await writeFile(`${directory}/${name}.new`, JSON.stringify(value));
    await rename(`${directory}/${name}.new`, `${directory}/${name}`);
  }
  let { balance = 0, offset = 0 } = { ...(await read('state')), ...(await read('offset')) };
  let applied = Promise.resolve();
  async function apply(amount) {
    balance += amount;
    offset += 1;
    if (world.fixed) await write('state', { balance, offset });
    else {
      await write('state', { balance });
      await write('offset', { offset });
    }
    world.balances[id] = balance;
  }
  function follow() {
    new WebSocket(`ws://w1.test:8080/${offset}`)
      .on('message', (data) => {
        applied = applied.then(() => apply(Number(data)));
      })
      .on('error', () => {})
      .on('close', () => applied.then(() => setTimeout(follow, 200)));
  }
  world.balances[id] = balance;
  follow();
}
