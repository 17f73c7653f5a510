import { describe, expect, it } from 'vitest';
import { acceptDirect, dialChild } from '../../src/platform/system/node-direct.ts';

function firstReply(address) {
  return new Promise((resolve) => {
    const onMessage = (message) => {
      resolve(message);
      connection.close();
    };
    const connection = dialChild(address, { onMessage, onClosed: () => resolve('closed') });
    connection.send(['ping']);
  });
}

describe.runIf(['linux', 'win32'].includes(process.platform))('a direct connection', () => {
  it('is accepted once, and only with its secret', async () => {
    const address = await acceptDirect((message) => ['pong', message]);
    expect(await firstReply(address.split(' ').with(1, crypto.randomUUID()).join(' '))).toBe('closed');
    expect(await firstReply(address)).toEqual(['pong', ['ping']]);
    expect(await firstReply(address)).toBe('closed');
  });

  it('sends no message to a listener that lacks the secret of the child', async () => {
    const received = [];
    const address = await acceptDirect((message) => [received.push(message)]);
    expect(await firstReply(address.split(' ').with(2, crypto.randomUUID()).join(' '))).toBe('closed');
    expect(received).toEqual([]);
  });
});
