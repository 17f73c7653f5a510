// A member that runs `start()` in a process of its own.
import { type Service, type ServiceOptions, start } from 'kontiki/service';
import { serveParent } from '../support/ipc.ts';
import { MODULE, machine } from './application.ts';
import { startCallers } from './callers.ts';

export type MemberRequest =
  | { readonly kind: 'open'; readonly options: ServiceOptions }
  | { readonly kind: 'load'; readonly callers: number }
  | { readonly kind: 'rest' | 'close' };

let service: Service;
let hasSql = false;
let stopCallers: () => Promise<unknown>;

async function write(): Promise<void> {
  await Promise.all([
    machine.bind(service.machine()).save({ id: 0, version: 0, body: 'text' }),
    hasSql && service.sql.execute('REPLACE INTO blobs (id) VALUES (0)'),
  ]);
}

serveParent<MemberRequest>(async (request) => {
  if (request.kind === 'open') {
    hasSql = request.options.sql !== undefined;
    service = await start({ module: MODULE, ...request.options });
    if (request.options.module === undefined) await write();
  } else if (request.kind === 'load') stopCallers = startCallers(request.callers, write);
  else if (request.kind === 'rest') await stopCallers();
  else await service.close();
  return { endpoint: `${service.id}=${service.address}` };
});
