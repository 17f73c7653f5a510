// A child process that reads through its own instance of a service, or through the HTTP gateway of one etcd member.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import type { ServiceOptions } from 'kontiki/service';
import { SELECT, TEXT, USER_COUNT } from '../distance/workload.ts';
import { serveParent } from '../support/ipc.ts';
import { median } from '../support/percentile.ts';

export type Read = 'get' | 'select' | 'page';

export type ReaderRequest =
  | { readonly kind: 'open'; readonly build: string; readonly options: ServiceOptions }
  | { readonly kind: 'etcd'; readonly url: string }
  | { readonly kind: 'measure'; readonly read: Read; readonly callers: number; readonly seconds: number };

/** Both figures are 0 if the system has no such read. */
export interface ReadFigures {
  readonly perSecond: number;
  readonly medianMs: number;
}

const reads: Partial<Record<Read, () => Promise<unknown>>> = {};

serveParent(async (request: ReaderRequest) => {
  if (request.kind === 'measure') return measure(request.read, request.callers, request.seconds);
  if (request.kind === 'etcd') reads.get = () => getFromEtcd(request.url);
  else await open(request.build, request.options);
  return {};
});

async function open(build: string, options: ServiceOptions): Promise<void> {
  const { start } = await import(pathToFileURL(join(build, 'dist/src/service/index.js')).href);
  const { kv, sql } = await start(options);
  await kv.put('key', TEXT);
  reads.get = () => kv.get('key');
  reads.select = () => sql.execute(SELECT, [`u${1 + randomInt(USER_COUNT)}`]);
  reads.page = async () => {
    for (let count = 0; count < 5; count += 1) await reads.select?.();
  };
}

async function getFromEtcd(url: string): Promise<unknown> {
  const request = httpRequest(`${url}/v3/kv/range`, { method: 'POST' }).end(
    JSON.stringify({ key: btoa('key') }),
  );
  const [response] = await once(request, 'response');
  if (response.statusCode !== 200) throw new Error(`etcd answered ${response.statusCode}`);
  return json(response);
}

async function measure(read: Read, callers: number, seconds: number): Promise<ReadFigures> {
  const call = reads[read];
  if (call === undefined) return { perSecond: 0, medianMs: 0 };
  const times: number[] = [];
  const beganAt = performance.now();
  const repeat = async (): Promise<void> => {
    for (let at = beganAt; at < beganAt + 1000 * seconds; at = performance.now()) {
      await call();
      times.push(performance.now() - at);
    }
  };
  await Promise.all(Array.from({ length: callers }, repeat));
  return { perSecond: (1000 * times.length) / (performance.now() - beganAt), medianMs: median(times) };
}
