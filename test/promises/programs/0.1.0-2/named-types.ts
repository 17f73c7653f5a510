import {
  CommandRefused,
  type KnownBy,
  type RequestedChange,
  type SessionOutcome,
  ValueRefused,
} from 'kontiki';
import {
  type AnyStateMachine,
  type CommandOf,
  type FaultFamily,
  type FaultKind,
  fc,
  type QueryOf,
  type ResultOf,
  type RunResult,
  StateMachineAtFault,
  type UnderFaultsOptions,
  type UnderFaultsReport,
  underFaults,
} from 'kontiki/lab';
import { type MetricsSources, metricProducer, type ProducedMetrics } from 'kontiki/opentelemetry';
import type { StorageInstance } from 'kontiki/storage';
import { Refusal, Toxiproxy, type ToxiproxyOptions } from 'kontiki/toxiproxy';
import {
  type FoundBy,
  type MemoryNetwork,
  type TcpTransportOptions,
  type TlsOptions,
  type Transport,
  tcpTransport,
} from 'kontiki/transport';
import { Bank } from './bank.ts';

// The types that the second release added, as a user both produces and reads them. This file is only compiled.

export function encrypted(ca: Buffer, pfx: Buffer): Transport {
  const tls: TlsOptions = {
    ca: [ca, 'another authority'],
    pfx,
    passphrase: 'secret',
    minVersion: 'TLSv1.3',
    plain: 'accepted',
    isOf: (id, certificate) => certificate.subjectaltname === `DNS:${id}`,
    isClient: (certificate) => certificate.subject.CN === 'teller',
  };
  const options: TcpTransportOptions = { listen: '127.0.0.1:0', advertise: undefined, tls: () => tls };
  return tcpTransport(options);
}

/** A transport with all the optional members of the second release. */
export function ownTransport(inner: Transport, found: FoundBy): Transport {
  return {
    address: inner.address,
    callsAgainWithinMs: 100,
    listensEverywhere: false,
    messageBytesMax: 1_000_000,
    addressMistake: (address) => (address === '' ? 'it is empty' : null),
    callers: () => [],
    foundBy: async () => found,
    serveClients: (group, accept) =>
      inner.serveClients?.(group, (channel) => {
        const owner = accept({
          send: (message) => channel.send(message),
          close: (reason) => channel.close(reason),
          queuedBytes: 0,
        });
        return { receive: (message) => owner.receive(message), closed: (reason) => owner.closed(reason) };
      }),
    open: (local) => inner.open(local),
    send: (envelope) => inner.send(envelope),
    setIdentity: (identity) => inner.setIdentity(identity),
    setPeers: (peers) => inner.setPeers(peers),
    stats: () => inner.stats(),
    close: () => inner.close(),
  };
}

export function ownInstance(inner: StorageInstance): StorageInstance {
  return {
    identity: inner.identity,
    failed: inner.failed,
    groups: inner.groups,
    adoptCluster: (clusterId) => inner.adoptCluster(clusterId),
    openLog: (group, options) => inner.openLog(group, options),
    closeLog: async (group) => inner.closeLog?.(group),
    snapshots: (group) => inner.snapshots(group),
    stats: () => inner.stats(),
    close: () => inner.close(),
  };
}

export const ownNetwork = ({ transport, dial, cut, heal }: MemoryNetwork): MemoryNetwork => ({
  transport,
  dial,
  cut,
  heal,
});

export const values = {
  change: { promote: [{ id: 'n2' }, 'n3'], remove: [{ id: 'n1' }], add: undefined } satisfies RequestedChange,
  outcome: { kind: 'executed', result: null, answer: { kind: 'result', value: 1 } } satisfies SessionOutcome,
  errors: [new CommandRefused('no', { why: 1 }), new ValueRefused('.at', 'is a Map', 'Pass an object')],
};

export const readers = {
  knownBy: ({ id }: KnownBy) => id,
  result: ({ verdict, violation, latencies }: RunResult) => [
    verdict === 'undecided',
    violation?.sentence,
    latencies,
  ],
  produced: (nodes: MetricsSources): Promise<ProducedMetrics> => metricProducer({ nodes }).collect(),
  fault: (error: unknown): FaultKind | null => (error instanceof StateMachineAtFault ? error.kind : null),
};

export function testBank(faults: readonly FaultFamily[]): Promise<UnderFaultsReport> {
  const account: fc.Arbitrary<QueryOf<Bank>> = fc.constantFrom('ada', 'bob');
  const options: UnderFaultsOptions<Bank> = {
    stateMachine: () => new Bank() satisfies AnyStateMachine,
    commands: fc.record({ account, amount: fc.integer() }),
    queries: account,
    model: () => ({ apply: ({ amount }: CommandOf<Bank>): ResultOf<Bank> => amount }),
    invariant: ({ balances }) => [...balances.values()].every((balance) => balance >= 0),
    state: ({ balances }) => balances,
    faults,
    replicas: 3,
    runs: 1,
    seed: 1,
    timeMs: 1_000,
  };
  return underFaults(options);
}

export async function proxyUrl(options: ToxiproxyOptions): Promise<string | null> {
  const server = await Toxiproxy.start(options);
  try {
    await server.populate([]);
    return server.url;
  } catch (error) {
    if (error instanceof Refusal) return null;
    throw error;
  } finally {
    await server.close();
  }
}
