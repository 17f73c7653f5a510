import { InvalidOptions, RaftHost, RaftNode } from 'kontiki';
import { connect } from 'kontiki/client';
import { parseScenario, runScenario, ScenarioError } from 'kontiki/lab';
import { fileStorage, memoryStorage } from 'kontiki/storage';
import { memoryNetwork, tcpTransport } from 'kontiki/transport';
import { describe, expect, it, vi } from 'vitest';
import { nodeStoragePlatform } from '../src/storage/disk/storage-platform.ts';
import { tcpSettings } from '../src/transport/tcp-settings.ts';

const members = [{ id: 'a', address: 'a' }];
const stateMachine = { apply: () => 0, query: () => 0 };
const replica = () => ({ id: 'a', storage: memoryStorage(), transport: memoryNetwork().transport('a') });

/** Returns a real platform whose source of randomness records its calls. */
function observedPlatform() {
  const { clock, random } = nodeStoragePlatform();
  return { platform: { clock, random }, calls: [vi.spyOn(random, 'integer'), vi.spyOn(random, 'bytes')] };
}

describe.each(['platform', 'doors'])('the option %s', (key) => {
  it('is used by a node', async () => {
    const { platform, calls } = observedPlatform();
    const node = await RaftNode.open({ ...replica(), stateMachine, bootstrap: { members }, [key]: platform });
    await node.waitForLeader();
    await node.close();
    expect(calls.some(({ mock }) => mock.calls.length > 0)).toBe(true);
  });

  it('is used by a host', async () => {
    const { platform, calls } = observedPlatform();
    const host = await RaftHost.open({ ...replica(), [key]: platform });
    await (await host.open('orders', { stateMachine, bootstrap: { members } })).waitForLeader();
    await host.close();
    expect(calls.some(({ mock }) => mock.calls.length > 0)).toBe(true);
  });

  it('is used by a client', async () => {
    const dial = vi.fn(memoryNetwork().dial);
    const client = connect({ members, [key]: { dial } });
    await expect(client.waitForLeader({ timeoutMs: 1 })).rejects.toThrow(/not finished within 1 ms/);
    await client.close();
    expect(dial).toHaveBeenCalled();
  });

  it('is used by a TCP transport', () => {
    const { platform } = observedPlatform();
    expect(tcpSettings({ listen: '127.0.0.1:0', [key]: platform }).clock).toBe(platform.clock);
  });

  it('is named as it was written when its value is invalid', async () => {
    const invalid = { [key]: 7 };
    const named = new RegExp(`${key}: `);
    expect(() => fileStorage({ directory: 'data', ...invalid })).toThrow(named);
    expect(() => tcpTransport({ listen: '127.0.0.1:0', ...invalid })).toThrow(named);
    expect(() => connect({ members, ...invalid })).toThrow(named);
    const opening = RaftNode.open({ ...replica(), stateMachine, bootstrap: { members }, ...invalid });
    await expect(opening).rejects.toThrow(named);
  });
});

it('platform takes precedence over doors', () => {
  const [{ platform }, { platform: doors }] = [observedPlatform(), observedPlatform()];
  expect(tcpSettings({ listen: '127.0.0.1:0', platform, doors }).random).toBe(platform.random);
});

it('errors list their problems under both names', () => {
  const problem = { line: 1, column: 1, where: 'name', found: '7', expected: 'text' };
  expect(new InvalidOptions(['id'])).toMatchObject({ problems: ['id'], mistakes: ['id'] });
  expect(new ScenarioError('a.yaml', [problem])).toMatchObject({ problems: [problem], mistakes: [problem] });
});

it('a violation has its message under both names', async () => {
  const text = 'name: a\nduration: 3s\ntimeline: [{at: 1s, crash: all}]\nexpect: {unavailable-at-most: 1ms}';
  const { violation } = await runScenario(parseScenario({ file: 'a.yaml', text }), { seed: 1 });
  expect(violation?.message).toMatch(/\w+ \w+/);
  expect(violation?.sentence).toBe(violation?.message);
});
