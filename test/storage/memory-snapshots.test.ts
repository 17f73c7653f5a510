import { expect, it } from 'vitest';
import { RaftNode } from '../../src/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { memoryNetwork } from '../../src/transport/index.ts';

it('memoryStorage keeps the bytes of a snapshot whose state machine reuses one buffer', async () => {
  const storage = memoryStorage();
  const restored: Buffer[] = [];
  const stateMachine = {
    apply() {},
    query() {},
    *snapshot() {
      const chunk = Buffer.alloc(700);
      for (const letter of 'abc') yield chunk.fill(letter);
    },
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const chunk of chunks) restored.push(Buffer.from(chunk));
    },
  };
  const open = () =>
    RaftNode.open({
      id: 'a',
      bootstrap: { members: [{ id: 'a', address: 'a' }] },
      storage,
      transport: memoryNetwork().transport('a'),
      // Reads then begin and end inside the stored chunks.
      raft: { snapshotChunkBytes: 1024 },
      stateMachine: { ...stateMachine },
    });
  const first = await open();
  await first.ready();
  await first.snapshot();
  await first.close();
  const second = await open();
  await second.ready();
  await second.close();
  expect(Buffer.concat(restored).toString()).toBe([...'abc'].map((letter) => letter.repeat(700)).join(''));
});
