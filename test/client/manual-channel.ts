import { type ClientAnswer, decodeClientAnswer } from '../../src/common/client-protocol/client-answer.ts';
import { encodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import { msgpackCodec } from '../../src/index.ts';
import type { AcceptClient, ChannelOwner, ClientChannel } from '../../src/transport/client-channel.ts';
import { memoryNetwork } from '../../src/transport/index.ts';
import type { Node, Options } from '../node/nodes.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';

/** A client that speaks the protocol directly. Its messages stay in the channel until the test reads them. */
class ManualChannel implements ClientChannel {
  readonly version = 1002;
  messageBytesMax: number | undefined;
  readonly queue: Uint8Array[] = [];
  readonly owner: ChannelOwner;

  constructor(accept: AcceptClient) {
    this.owner = accept(this);
    this.queue.length = 0;
  }

  get queuedBytes(): number {
    return this.queue.reduce((sum, { length }) => sum + length, 0);
  }

  send(message: Uint8Array): void {
    this.queue.push(message);
  }

  close(reason: string): void {
    this.owner.closed(reason);
  }

  subscribe(id: number, from = ''): void {
    const request = { kind: 'subscribe', stream: 'numbers', after: 0, keys: { from }, credit: 1e9 } as const;
    this.owner.receive(encodeClientRequest({ id, timeoutMs: 1 }, request));
  }

  read(id: number): void {
    const request = {
      kind: 'read',
      consistency: null,
      maxStalenessMs: null,
      query: msgpackCodec().encode(''),
    } as const;
    this.owner.receive(encodeClientRequest({ id, timeoutMs: 60_000 }, request));
  }

  watch(id: number, name: string, input: unknown): void {
    const call = msgpackCodec().encode([1, name, input]);
    const request = { kind: 'watch', call, known: null, isFresh: true, hasCredit: true } as const;
    this.owner.receive(encodeClientRequest({ id, timeoutMs: 1 }, request));
  }

  take(count = this.queue.length): ClientAnswer[] {
    return this.queue.splice(0, count).map(decodeClientAnswer);
  }
}

export async function withChannel(
  stateMachine: Options['stateMachine'],
  script: (node: Node, channel: ManualChannel, sleep: (ms: number) => Promise<void>) => Promise<void>,
): Promise<void> {
  const cluster = new VirtualCluster();
  const accepts: AcceptClient[] = [];
  const transport = memoryNetwork({ clock: cluster.clock }).transport('a');
  transport.serveClients = (_group, accept) => void accepts.push(accept);
  await cluster.play(async () => {
    const { leader } = await cluster.bootstrap(['a'], { stateMachine, transport, serveClients: true });
    await script(leader, new ManualChannel(accepts[0] as AcceptClient), (ms) => cluster.sleep(ms));
    await cluster.close();
  });
}
