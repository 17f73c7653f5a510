// A register on three replicas, after Attiya, Bar-Noy and Dolev. The bug: a read does not write its result back.
import axios from 'axios';
import express from 'express';
import { load, save } from './files.mjs';

const REPLICAS = ['w1.test', 'w2.test', 'w3.test'];
const compare = (a, b) => a.version - b.version || a.writer.localeCompare(b.writer);

/** Resolves with the first two answers. */
function majority(method, data) {
  const { promise, resolve, reject } = Promise.withResolvers();
  const [answers, errors] = [[], []];
  for (const host of REPLICAS) {
    axios({ method, url: `http://${host}:3000/copy`, data, timeout: 500, proxy: false }).then(
      (response) => answers.push(response.data) === 2 && resolve([...answers]),
      (error) => errors.push(error) === 2 && reject(error),
    );
  }
  return promise;
}

export function app({ id }, { world, directory }) {
  const file = `${directory}/register.json`;
  let copy = load(file, { version: 0, writer: '', value: null });
  const newest = async () => (await majority('get')).toSorted(compare).at(-1);
  express()
    .use(express.json())
    .get('/copy', (_request, response) => response.json(copy))
    .put('/copy', ({ body }, response) => {
      if (compare(body, copy) > 0) {
        copy = body;
        save(file, copy);
      }
      response.json({});
    })
    .get('/value', async (_request, response) => {
      const found = await newest();
      if (world.fixed) await majority('put', found);
      response.json({ value: found.value });
    })
    .put('/value', async ({ body: { value } }, response) => {
      const { version } = await newest();
      await majority('put', { version: version + 1, writer: `${id}/${crypto.randomUUID()}`, value });
      response.json({});
    })
    .use((_error, _request, response, _next) => response.sendStatus(503))
    .listen(3000);
}
