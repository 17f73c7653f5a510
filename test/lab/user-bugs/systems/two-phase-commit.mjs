// Two-phase commit with presumed abort. The bug: the coordinator calls a transaction aborted while it still collects the votes.
import { setTimeout as sleep } from 'node:timers/promises';
import fastify from 'fastify';
import got from 'got';
import { load, save } from './files.mjs';

const PARTICIPANTS = ['w2.test', 'w3.test'];
const post = (host, path) => got.post(`http://${host}:3000/${path}`, { timeout: { request: 1000 } }).text();

export async function coordinator(_self, { world, directory }) {
  const file = `${directory}/committed.json`;
  const committed = load(file, []);
  let open;
  await fastify()
    .post('/outcome/:id', async ({ params: { id } }) => {
      if (world.fixed && id === open) return 'prepared';
      return committed.includes(id) ? 'committed' : 'aborted';
    })
    .listen({ port: 3000, host: 'w1.test' });
  while (world.begun < 15) {
    await sleep(600);
    const id = `t${++world.begun}`;
    open = id;
    const votes = await Promise.allSettled(PARTICIPANTS.map((host) => post(host, `prepare/${id}`)));
    const isCommitted = votes.every(({ status }) => status === 'fulfilled');
    if (isCommitted) {
      committed.push(id);
      save(file, committed);
    }
    open = undefined;
    if (isCommitted) await Promise.allSettled(PARTICIPANTS.map((host) => post(host, `commit/${id}`)));
  }
}

export async function participant({ id: self }, { world, directory }) {
  const file = `${directory}/transactions.json`;
  const states = load(file, {});
  world.states[self] = states;
  function move(id, from, to) {
    if (states[id] === from) {
      states[id] = to;
      save(file, states);
    }
    return 'ok';
  }
  function resolve(id) {
    setTimeout(async () => {
      if (states[id] !== 'prepared') return;
      move(id, 'prepared', await post('w1.test', `outcome/${id}`).catch(() => 'prepared'));
      resolve(id);
    }, 500);
  }
  Object.keys(states).forEach(resolve);
  await fastify()
    .post('/prepare/:id', async ({ params: { id } }) => {
      resolve(id);
      return move(id, undefined, 'prepared');
    })
    .post('/commit/:id', async ({ params: { id } }) => move(id, 'prepared', 'committed'))
    .listen({ port: 3000, host: `${self}.test` });
}
