// A sample user program that CI type-checks against the packed package. It imports the package's entry points
// and defines its own state machine.
import { RaftNode, type RaftNodeOptions, type StateMachine, snapshotPolicy } from 'kontiki';
import { liveValue } from 'kontiki/browser';
import { fc, underFaults } from 'kontiki/lab';
import { metricProducer } from 'kontiki/opentelemetry';
import { collectMetrics } from 'kontiki/prom-client';
import type { CoreEffect, RaftCore } from 'kontiki/raft';
import { fileStorage } from 'kontiki/storage';
import { storageConformance } from 'kontiki/storage/conformance';
import { Toxiproxy } from 'kontiki/toxiproxy';
import { tcpTransport } from 'kontiki/transport';
import { sharedService } from 'kontiki/web';

export const web = [sharedService, liveValue];
export const effectsOf = (core: RaftCore): CoreEffect[] => core.takeEffects();

class Counter implements StateMachine<number, number, null, number> {
  total = 0;

  apply(by: number): number {
    this.total += by;
    return this.total;
  }

  query(): number {
    return this.total;
  }
}

const options: RaftNodeOptions<number, number, null, number> = {
  id: 'a',
  bootstrap: { members: [{ id: 'a', address: '127.0.0.1:7001' }] },
  storage: fileStorage({ directory: 'data' }),
  transport: tcpTransport({ listen: '127.0.0.1:7001' }),
  stateMachine: new Counter(),
  snapshots: snapshotPolicy({ entries: 100 }),
};

export async function start(): Promise<number> {
  const node = await RaftNode.open(options);
  return node.propose(5);
}

export const trial = (): Promise<unknown> =>
  underFaults({ stateMachine: () => new Counter(), commands: fc.integer() });

export const others: readonly unknown[] = [storageConformance, Toxiproxy, collectMetrics, metricProducer];
