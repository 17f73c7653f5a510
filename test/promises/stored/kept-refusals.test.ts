import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it } from 'vitest';

const left = fileURLToPath(new URL('../../fixtures/022e28d/refusals', import.meta.url));

it('a retry gets the result or the refusal that version 2 of the session table has cached', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-refusals-'));
  await cp(left, folder, { recursive: true });
  let balance = 0;
  const node = await RaftNode.open<number, number, null, number>({
    id: 'n1',
    bootstrap: { members: [{ id: 'n1', address: 'n1' }] },
    storage: fileStorage({ directory: join(folder, 'n1'), backend: 'files' }),
    transport: memoryNetwork().transport('n1'),
    stateMachine: {
      apply: (amount) => (balance += amount),
      query: () => balance,
      restore: async (chunks) => {
        for await (const chunk of chunks) balance = Number(chunk);
      },
    },
  });
  try {
    await node.waitForLeader();
    const session = await node.session({
      resume: JSON.parse(await readFile(join(folder, 'token'), 'utf8')),
    });
    expect(await session.propose(5)).toBe(15);
    await expect(session.propose(-50)).rejects.toMatchObject({
      code: 'KONTIKI_COMMAND_REFUSED',
      message: 'insufficient funds',
      details: { missing: 35 },
    });
    expect(await node.read(null)).toBe(15);
  } finally {
    await node.close();
    await rm(folder, { recursive: true });
  }
});
