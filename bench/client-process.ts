// A child process that runs a client, which is not a cluster member. The parent controls it over IPC.
import { type Client, connect } from 'kontiki/client';
import { answersParent } from './child.ts';
import { type LoadSettings, type Measured, measureLoad } from './load.ts';
import type { Certificate } from './replica-process.ts';

export type ClientAsk =
  | {
      readonly kind: 'connect';
      readonly members: readonly { readonly id: string; readonly address: string }[];
      readonly tls?: Certificate | undefined;
    }
  | ({ readonly kind: 'measure' } & LoadSettings)
  | { readonly kind: 'close' };

let client: Client<Uint8Array, number, null, number> | null = null;

answersParent(answer);

async function answer(ask: ClientAsk): Promise<Measured | { readonly kind: 'connected' | 'closed' }> {
  if (ask.kind === 'connect') {
    client = connect<Uint8Array, number, null, number>({ members: ask.members, tls: ask.tls });
    await client.waitForLeader();
    return { kind: 'connected' };
  }
  if (client === null) throw new Error(`received a ${ask.kind} request before connect`);
  if (ask.kind === 'measure') return measureLoad(client, ask);
  await client.close();
  return { kind: 'closed' };
}
