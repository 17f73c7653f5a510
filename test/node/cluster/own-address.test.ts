import { describe, expect, it } from 'vitest';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { OwnAddress } from '../../../src/node/membership/own-address.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import type { FoundBy, Transport } from '../../../src/transport/contract.ts';
import { tcpTransport } from '../../../src/transport/tcp/transport.ts';
import { eventually } from '../../support/waiting.ts';
import { Nodes } from '../nodes.ts';

const self = { id: 'n1', incarnation: 'i', boot: 1 };
const configuredAt = (address: string | null): RaftState => {
  const voters = address === null ? [] : [{ ...self, address }];
  return { self, configurations: [{ index: 1, configuration: { ...emptyConfiguration, voters } }] } as never;
};

describe('the address that a replica advertises', () => {
  const everywhere = { address: '0.0.0.0:7001', listensEverywhere: true };
  const there = { address: '10.0.0.1:7001' };
  const listed = [{ id: 'n1', address: 'n1.example:7001' }];
  it.each([
    // transport  option             list      configuration  advertised
    [there, null, null, null, '10.0.0.1:7001'],
    [there, null, listed, 'old:7001', '10.0.0.1:7001'],
    [there, 'n1:7001', listed, 'old:7001', 'n1:7001'],
    [everywhere, 'n1:7001', listed, 'old:7001', 'n1:7001'],
    [everywhere, null, listed, 'old:7001', 'n1.example:7001'],
    [everywhere, '0.0.0.0:7001', listed, 'old:7001', 'n1.example:7001'],
    [everywhere, null, null, 'old:7001', 'old:7001'],
    [everywhere, '0.0.0.0:7001', null, null, null],
  ])(
    'is the first non-wildcard address of the `address` option, the transport, the bootstrap list and the configuration (transport %j, option %j, list %j, configuration %j: %j)',
    (...row) => {
      const [transport, address, bootstrap, configured, advertised] = row;
      const own = new OwnAddress({ id: 'n1', address, bootstrap, join: null, transport });
      expect(own.in(configuredAt(configured))).toBe(advertised);
    },
  );

  it('is the one in the previous configuration if the replica was removed', () => {
    const own = new OwnAddress({
      id: 'n1',
      address: null,
      bootstrap: null,
      join: null,
      transport: everywhere,
    });
    const { configurations } = configuredAt('old:7001');
    const removed = { index: 2, configuration: emptyConfiguration };
    expect(own.in({ self, configurations: [...configurations, removed] } as never)).toBe('old:7001');
  });

  it.each([
    // Columns: probe of the configured address, probe of the startup address, verdict, advertised address.
    ['others', 'others', 'configured', 'updated:7001'],
    ['others', 'nobody', 'configured', 'updated:7001'],
    ['this-machine', 'this-machine', 'configured', 'updated:7001'],
    ['this-machine', 'others', 'given', 'first:7001'],
    ['nobody', 'others', 'given', 'first:7001'],
    ['nobody', 'nobody', 'unknown', 'first:7001'],
  ] as const)(
    'is the one in the cluster configuration if test connections show it to be at least as widely reachable as the one in the startup options (configured reachable by %s, startup by %s, result: %s)',
    async (there, atGiven, result, advertised) => {
      const foundBy = async (address: string): Promise<FoundBy> =>
        address === 'updated:7001' ? there : atGiven;
      const bootstrap = [{ id: 'n1', address: 'first:7001' }];
      const transport = { ...everywhere, foundBy };
      const own = new OwnAddress({ id: 'n1', address: null, bootstrap, join: null, transport });
      const state = configuredAt('updated:7001');
      expect(own.conflicting(state)).toBe('updated:7001');
      expect(await own.probe(state)).toBe(result);
      expect(own.in(state)).toBe(advertised);
      expect(own.conflicting(configuredAt('first:7001'))).toBeNull();
    },
  );

  it('cannot be a TCP wildcard address: listensEverywhere is true for one unless `advertise` is set', () => {
    const isEverywhere = (listen: string, advertise?: string): boolean | undefined =>
      tcpTransport({ listen, ...(advertise === undefined ? {} : { advertise }) }).listensEverywhere;
    expect(isEverywhere('0.0.0.0:7001')).toBe(true);
    expect(isEverywhere('[::]:7001')).toBe(true);
    expect(isEverywhere('0.0.0.0:7001', '10.0.0.1:0')).toBe(false);
    expect(isEverywhere('127.0.0.1:7001')).toBe(false);
  });
});

describe('a replica that listens on every interface', () => {
  const nodes = Nodes.perTest();

  const everywhere = (id: string): Transport =>
    Object.defineProperty(nodes.network.transport(id), 'listensEverywhere', { value: true });

  it('is refused for a missing `address` option if it joins and no list has its address', async () => {
    await nodes.bootstrap(['n1']);
    const join = { seeds: [{ id: 'n1', address: 'n1' }] };
    const refused = nodes.open({ id: 'n2', join, transport: everywhere('n2') });
    await expect(refused).rejects.toThrow(InvalidOptions);
    await expect(refused).rejects.toThrow(/address: the transport listens on all interfaces \(n2\)/);
  });

  it('joins at the address that the seed list gives for its id', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    const join = { seeds: ['n1', 'n2'].map((id) => ({ id, address: id })) };
    await nodes.open({ id: 'n2', join, transport: everywhere('n2') });
    const [newcomer] = await eventually(() => {
      const { newcomers } = leader.status();
      return newcomers.length > 0 ? newcomers : undefined;
    });
    expect(newcomer).toMatchObject({ id: 'n2', address: 'n2' });
  });
});
