import { RaftHost, RaftNode } from 'kontiki';
import { connect } from 'kontiki/client';
import { fileStorage, memoryStorage } from 'kontiki/storage';
import { memoryNetwork, tcpTransport } from 'kontiki/transport';
import { describe, expect, it, vi } from 'vitest';
import { nodeStoragePlatform } from '../src/storage/disk/storage-platform.ts';
import { tcpSettings } from '../src/transport/tcp-settings.ts';

const members = [{ id: 'a', address: 'a' }];
const idle = () => ({ apply: () => 0, query: () => 0 });
const replica = () => ({ id: 'a', storage: memoryStorage(), transport: memoryNetwork().transport('a') });

/** Returns a real platform whose source of randomness records its calls. */
function observedPlatform() {
  const { clock, random } = nodeStoragePlatform();
  return { platform: { clock, random }, calls: [vi.spyOn(random, 'integer'), vi.spyOn(random, 'bytes')] };
}

describe('the option `platform`', () => {
  it('is used by a node', async () => {
    const { platform, calls } = observedPlatform();
    const node = await RaftNode.open({
      ...replica(),
      stateMachine: idle(),
      bootstrap: { members },
      platform,
    });
    await node.waitForLeader();
    await node.close();
    expect(calls.some(({ mock }) => mock.calls.length > 0)).toBe(true);
  });

  it('is used by a host', async () => {
    const { platform, calls } = observedPlatform();
    const host = await RaftHost.open({ ...replica(), platform });
    await (await host.open('orders', { stateMachine: idle(), bootstrap: { members } })).waitForLeader();
    await host.close();
    expect(calls.some(({ mock }) => mock.calls.length > 0)).toBe(true);
  });

  it('is used by a client', async () => {
    const dial = vi.fn(memoryNetwork().dial);
    const client = connect({ members, platform: { dial } });
    await expect(client.waitForLeader({ timeoutMs: 1 })).rejects.toThrow(/not finished within 1 ms/);
    await client.close();
    expect(dial).toHaveBeenCalled();
  });

  it('is used by a TCP transport', () => {
    const { platform } = observedPlatform();
    expect(tcpSettings({ listen: '127.0.0.1:0', platform }).clock).toBe(platform.clock);
  });

  it('is named when its value is invalid', async () => {
    const invalid = { platform: 7 };
    const named = /platform: /;
    expect(() => fileStorage({ directory: 'data', ...invalid })).toThrow(named);
    expect(() => tcpTransport({ listen: '127.0.0.1:0', ...invalid })).toThrow(named);
    expect(() => connect({ members, ...invalid })).toThrow(named);
    const opening = RaftNode.open({ ...replica(), stateMachine: idle(), bootstrap: { members }, ...invalid });
    await expect(opening).rejects.toThrow(named);
  });
});
