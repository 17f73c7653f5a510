// A child process that runs a client, which is not a cluster member. The parent controls it over IPC.
import { type Client, connect } from 'kontiki/client';
import { serveParent } from '../support/ipc.ts';
import { type Load, type Measured, measureLoad } from '../support/load.ts';

export type ClientRequest =
  | {
      readonly kind: 'connect';
      readonly members: readonly { readonly id: string; readonly address: string }[];
    }
  | ({ readonly kind: 'measure' } & Load)
  | { readonly kind: 'close' };

let client: Client<Uint8Array, number, null, number> | null = null;

serveParent(handleRequest);

async function handleRequest(
  request: ClientRequest,
): Promise<Measured | { readonly kind: 'connected' | 'closed' }> {
  if (request.kind === 'connect') {
    client = connect<Uint8Array, number, null, number>({ members: request.members });
    await client.waitForLeader();
    return { kind: 'connected' };
  }
  if (client === null) throw new Error(`received a ${request.kind} request before connect`);
  if (request.kind === 'measure') return measureLoad(client, request);
  await client.close();
  return { kind: 'closed' };
}
