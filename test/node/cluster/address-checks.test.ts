import { networkInterfaces } from 'node:os';
import { describe, expect, it } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { clientSettings } from '../../../src/client/options.ts';
import { InvalidOptions, RaftHost } from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { tcpTransport } from '../../../src/transport/index.ts';
import { tcpAddressMistake } from '../../../src/transport/tcp/address-mistake.ts';
import { Nodes, type Options } from '../nodes.ts';

const nodes = Nodes.perTest();

/** An address that is reserved for documentation, and so belongs to no interface of this machine. */
const remote = '192.0.2.1:7001';
const list = (...addresses: string[]) => addresses.map((address, at) => ({ id: `n${at + 1}`, address }));
const bootstrap = (...addresses: string[]) => ({ bootstrap: { members: list(...addresses) } });
const join = (...addresses: string[]) => ({ join: { seeds: list('unused:0', ...addresses).slice(1) } });

/** Returns an in-memory transport with the address rules of TCP, so that no test opens a connection. */
function transportAt(address: string) {
  const rules = tcpTransport({ listen: '127.0.0.1:0' });
  return Object.assign(nodes.network.transport(address), {
    addressMistake: rules.addressMistake?.bind(rules),
  });
}

const open = (options: Partial<Options>) =>
  nodes.open({ id: 'n1', transport: transportAt('a:1'), ...options });

describe('a new replica', () => {
  const many = Array.from({ length: 65 }, (_, at) => `a:${at + 1}`);
  it.each<[Partial<Options>, RegExp]>([
    [bootstrap('a:1', 'b'), /members\[1\]\.address: "b" is not an address/],
    [bootstrap('a:0', 'b:1'), /members\[0\]\.address: "a:0" has port 0/],
    [bootstrap('0.0.0.0:7001', 'b:7001'), /members\[0\]\.address: "0.0.0.0:7001" is a wildcard/],
    [bootstrap('0.0.0.0:7001', '0.0.0.0:7001'), /members\[0\]\.address: "0.0.0.0:7001" is a wildcard/],
    [{ ...join('b:7001'), address: '0.0.0.0:7001' }, /address: "0.0.0.0:7001" is a wildcard/],
    [bootstrap('0.0.0.0:7001', 'b:1', remote), /members\[0\]\.address: "0.0.0.0:7001" is a wildcard/],
    [bootstrap('a:1', 'bücher:1'), /bootstrap\.members: cannot be sent .* printable ASCII/],
    [bootstrap(...many), /bootstrap\.members: cannot be sent .* the limit is 64/],
    [join('b', 'c:0'), /seeds\[0\]\.address: "b" is not an address.*seeds\[1\]\.address: "c:0" has port 0/s],
    [{ ...join('b:1'), address: 'a:0' }, /address: "a:0" has port 0/],
    [{ ...join(remote), address: '[::]:7001' }, /address: "\[::\]:7001" is a wildcard/],
    [{ ...join('b:1'), metadata: { key: 'x'.repeat(256) } }, /metadata: cannot be sent .* limit of 255/],
  ])('is refused, and releases its storage, with options that cannot work (%#)', async (options, reason) => {
    const storage = memoryStorage();
    const refused = open({ ...options, storage });
    await expect(refused).rejects.toThrow(InvalidOptions);
    await expect(refused).rejects.toThrow(reason);
    await open({ storage });
  });

  it.each<[string, Partial<Options>]>([
    ['a single member at a wildcard with port 0', bootstrap('0.0.0.0:0')],
    ['wildcards on one machine', bootstrap('0.0.0.0:7001', '0.0.0.0:7002', '127.0.0.2:7003')],
    ['a wildcard beside a name, which may be that of this machine', bootstrap('0.0.0.0:7001', 'b:1')],
    ['a wildcard beside a loopback address with its port', bootstrap('0.0.0.0:7001', '127.0.0.2:7001')],
    ['members behind one load balancer', bootstrap('b:1', 'b:1', 'b:1')],
    ['the address of a member that it succeeds', bootstrap('a:1', 'b:1', 'a:1')],
    ['one usable seed', join('b', 'c:1')],
    ['seeds behind one address', join('b:1', 'b:1')],
    ['a wildcard that one seed can use', { ...join(remote, 'localhost:1'), address: '0.0.0.0:7001' }],
    ['an unused entry for itself among the seeds', { join: { seeds: list('a:0', 'b:1') } }],
    [
      'a transport without address rules',
      { ...bootstrap('x', 'x'), transport: nodes.network.transport('x') },
    ],
  ])('opens with %s', async (_name, options) => {
    expect((await open(options)).status().state).toBe('running');
  });
});

it('a member restarts with a list that could not create a cluster', async () => {
  const storage = memoryStorage();
  const first = await open({ ...bootstrap('a:1'), storage });
  await first.ready();
  await first.close();
  await (await open({ ...bootstrap('a:0', 'b'), storage })).waitForLeader();
});

it('a wildcard is accepted beside an address of this machine', () => {
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const mistakes = own.map(({ address }) => tcpAddressMistake('0.0.0.0:1', `[${address}]:1`));
  expect(mistakes).toEqual(own.map(() => null));
});

it('a membership change refuses an unusable address, unless the configuration already has it', async () => {
  const node = await open(bootstrap('a:0'));
  await node.ready();
  await node.changeMembership({ update: [{ id: 'n1', address: 'a:0', metadata: { zone: 'b' } }] });
  await expect(node.changeMembership({ add: [{ id: 'n2', address: 'b:0' }] })).rejects.toThrow(/has port 0/);
  const far = { id: 'n2', address: remote, incarnation: '00000000000000a2', role: 'learner' } as const;
  await node.changeMembership({ add: [far] });
  await expect(node.changeMembership({ update: [{ id: 'n1', address: '0.0.0.0:1' }] })).rejects.toThrow(
    /update\[0\]\.address: "0.0.0.0:1" is a wildcard/,
  );
});

it('a client is refused only if it can dial none of its members', async () => {
  expect(() => connect({ members: list('a', 'b:0') })).toThrow(/"a" is not an address.*"b:0" has port 0/s);
  expect(() => connect({ members: list('a'), platform: { dial: 1 as never } })).toThrow(/with dial\(\)/);
  expect(clientSettings({ members: list('a', 'b:1') }).members).toHaveLength(2);
  await connect({ members: list('a'), platform: { dial: nodes.network.dial } }).close();
});

it('a host refuses the options that each of its groups would refuse', async () => {
  const options = { id: 'n 1', storage: memoryStorage(), transport: { open() {} }, platform: {} };
  await expect(RaftHost.open(options as never)).rejects.toThrow(
    /id: "n 1".*transport: .*send.*platform\.clock/s,
  );
});
