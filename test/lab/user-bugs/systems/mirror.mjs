// A primary copies each changed setting to a mirror, and retries after a timeout. The bug: the mirror accepts an attempt that was overtaken.
import { setTimeout as sleep } from 'node:timers/promises';
import axios from 'axios';
import express from 'express';
import { load, save } from './files.mjs';

export const CHANGES = 24;

export async function primary(_self, { world, directory }) {
  const file = `${directory}/settings.json`;
  const state = load(file, { version: 0, settings: {}, outbox: [] });
  world.primary = state;
  setInterval(() => {
    if (state.version === CHANGES) return;
    const version = ++state.version;
    // Each setting changes three times in a row.
    const change = { version, key: `k${Math.ceil(version / 3)}`, value: `v${version}` };
    state.settings[change.key] = change;
    state.outbox.push(change);
    save(file, state);
  }, 400);
  for (;;) {
    await sleep(50);
    if (state.outbox.length === 0) continue;
    try {
      await axios.put('http://w2.test:3000/', state.outbox[0], { timeout: 300, proxy: false });
    } catch {
      continue;
    }
    state.outbox.shift();
    save(file, state);
  }
}

export function mirror(_self, { world, directory }) {
  const file = `${directory}/settings.json`;
  const settings = load(file, {});
  world.mirror = settings;
  express()
    .put('/', express.json(), ({ body }, response) => {
      if (!world.fixed || body.version > (settings[body.key]?.version ?? 0)) {
        settings[body.key] = body;
        save(file, settings);
      }
      response.end();
    })
    .use((_error, _request, response, _next) => response.sendStatus(400))
    .listen(3000);
}
