import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { machineOfClient } from '../../../worlds/workload/external-clients.ts';
import { externalClient } from '../../../worlds/world/external-client.ts';
import { type TcpNetwork, tcpAddress } from './tcp-network.ts';

export function startStalledClients(tcp: TcpNetwork, scenario: Scenario, machines: readonly NodeId[]): void {
  for (let client = 0; client < tcp.spec.stalledClients; client++) {
    startStalledClient(tcp, scenario, `stalled client ${client}`, machineOfClient(client, machines));
  }
}

/**
 * Starts a client that gets one answer, asks for more than its socket buffer holds, and then hangs without
 * reading. It makes only local reads, which are not part of the checked history.
 */
function startStalledClient(tcp: TcpNetwork, scenario: Scenario, name: string, machine: NodeId): void {
  const { net, clock, dial } = tcp.client(name, {
    machine,
    bufferBytes: BUFFER_BYTES,
    resetsPerMille: 0,
    stalls: true,
  });
  const random = net.process.simulation.random.stream(name);
  const client = externalClient(scenario, tcpAddress, { clock, random, dial });
  const read = (padding = {}): Promise<unknown> =>
    client.read({ kind: 'read', key: '', ...padding }, { consistency: 'local', timeoutMs: TIMEOUT_MS });
  const stall = (): void => {
    const padding = random.chance(700) ? { paddingBytes: LARGE_BYTES } : {};
    for (let i = 0; i < READS; i++) read(padding).catch(() => {});
    net.isReading = false;
    // The process sends its requests in this turn. A process that kept running would close the connection.
    clock.endOfTurn(() => clock.setTimer(1, () => net.process.pause()));
  };
  read().then(stall, () => {});
}

const BUFFER_BYTES = 128;
const READS = 64;
/** Answers of this size fit the smallest frame, and together exceed what a replica queues on one connection. */
const LARGE_BYTES = 80_000;
const TIMEOUT_MS = 60_000;
