import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { Registry } from 'prom-client';
import { sendError } from './error-response.ts';
import type { HttpAddresses, KvNode } from './http-addresses.ts';
import { decodePathSegment, readBody, sendJson, sendMethodNotAllowed } from './http-message.ts';
import { handleMembers } from './members.ts';
import { metricsRegistry } from './metrics.ts';
import type { Store } from './store.ts';

const VALUE_BYTES_MAX = 1024 * 1024;

/**
 * Creates the HTTP server of one replica. Its routes are:
 *
 * - `PUT | GET | DELETE /keys/:key` writes, reads or deletes a key. The body is the value.
 * - `GET | POST /members` and `DELETE /members/:id` show or change the membership (see members.ts).
 * - `GET /status` returns the replica's status.
 * - `GET /live` and `GET /ready` are liveness and readiness probes for a supervisor.
 * - `GET /metrics` returns Prometheus metrics.
 * - `GET /dump` returns the state that this replica has applied.
 * - `GET /backup` streams a backup.
 *
 * Every replica serves reads. A follower responds to writes with a 307 redirect to the leader.
 */
export function kvServer(node: KvNode, store: Store, addresses: HttpAddresses): Server {
  let registry: Promise<Registry> | null = null;
  return createServer((request, response) => {
    handleRequest(request, response).catch((error: unknown) =>
      sendError(request, response, error, addresses),
    );
  });

  async function handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // Do not parse the path with `URL`, which would treat the key `..` as a parent directory.
    const [path = '/', query = ''] = (request.url ?? '/').split('?', 2);
    const [, resource, segment] = /^\/([^/]+)(?:\/([^/]+))?$/.exec(path) ?? [];
    if (resource === 'keys' && segment !== undefined)
      await handleKey(request, response, decodePathSegment(segment));
    else if (resource === 'members') {
      const id = segment === undefined ? null : decodePathSegment(segment);
      await handleMembers(node, request, response, { id, parameters: new URLSearchParams(query) });
    } else if (request.method === 'GET' && path === '/status') {
      sendJson(response, 200, { ...node.status(), metrics: node.metrics() });
    } else if (request.method === 'GET' && path === '/live') {
      sendJson(response, 200, { live: true });
    } else if (request.method === 'GET' && path === '/ready') {
      const { notReady } = node.status();
      sendJson(response, notReady === null ? 200 : 503, { ready: notReady === null, why: notReady });
    } else if (request.method === 'GET' && path === '/metrics') {
      registry ??= metricsRegistry(node);
      const loaded = await registry;
      response.writeHead(200, { 'content-type': loaded.contentType }).end(await loaded.metrics());
    } else if (request.method === 'GET' && path === '/dump') {
      sendJson(response, 200, { appliedIndex: node.status().appliedIndex, values: JSON.parse(store.dump()) });
    } else if (request.method === 'GET' && path === '/backup') {
      await handleBackup(response);
    } else {
      sendJson(response, 404, {
        error:
          'expected /keys/:key, /members, /members/:id, /status, /live, /ready, /metrics, /dump or /backup',
      });
    }
  }

  /**
   * Streams a backup. If the backup fails partway, the connection is destroyed, so `curl --fail` reports an
   * error. `kontiki restore` also detects the incomplete file.
   */
  async function handleBackup(response: ServerResponse): Promise<void> {
    const backup = node.backup();
    try {
      // Read the first chunk before sending headers, so that a backup that cannot start produces an error
      // response.
      const head = await backup.next();
      if (head.done === true) return;
      response.writeHead(200, { 'content-type': 'application/octet-stream' }).write(head.value);
      await pipeline(backup, response);
    } finally {
      await backup.return(undefined);
    }
  }

  async function handleKey(request: IncomingMessage, response: ServerResponse, key: string): Promise<void> {
    switch (request.method) {
      case 'PUT': {
        const value = await readBody(request, VALUE_BYTES_MAX);
        sendJson(response, 200, await node.propose({ kind: 'put', key, value }));
        return;
      }
      case 'DELETE':
        sendJson(response, 200, await node.propose({ kind: 'delete', key }));
        return;
      case 'GET': {
        const value = await node.read({ kind: 'get', key });
        if (value === null) sendJson(response, 404, { error: `no value for key ${JSON.stringify(key)}` });
        else response.writeHead(200, { 'content-type': 'text/plain; charset=utf-8' }).end(value);
        return;
      }
      default:
        sendMethodNotAllowed(response, request.method, 'GET, PUT, DELETE');
    }
  }
}
