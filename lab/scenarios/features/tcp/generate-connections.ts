import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { restrictToFaultModel } from '../../generators/fault-model.ts';
import { withFewConnections } from './generate.ts';

/**
 * Generates a short scenario whose connections are always in transition. Large messages travel in pieces through small
 * buffers, and visitors keep connecting, while the faults outlast the timeout of a handshake.
 */
export function generateBusyConnections(random: SimulatedRandom): ScenarioDocument {
  const tcp = {
    buffer: pick(random, ['8KiB', '64KiB']),
    'handshake-timeout': '300ms',
    'keep-alive': pick(random, ['200ms', '2s']),
    reconnect: '10ms..100ms',
    ...(random.chance(500) && { resets: '0.5%' }),
  };
  const calls = { 'per-second': 8, kinds: ['large', 'visit'] };
  const document = restrictToFaultModel({
    name: 'busy-connections',
    cluster: {
      replicas: 3,
      'election-timeout': '150ms..300ms',
      heartbeat: '50ms',
      sizes: 'tiny',
      ...(random.chance(500) && { groups: 2 }),
    },
    network: { latency: '1ms..10ms', tcp },
    disk: {},
    workload: { clients: 2, 'operations-per-second': 5, keys: 1, timeout: '1s', outside: 'all', calls },
    duration: 3,
    timeline: [600, 1300, 2000].map((at) => generateFault(random, at + random.integer(0, 100))),
    expect: {},
  });
  return random.chance(300) ? withFewConnections(document) : document;
}

function generateFault(random: SimulatedRandom, at: number): StepDocument {
  const on = pick(random, ['leader', 'one follower']);
  const fault = pick<Settings>(random, [
    { pause: on },
    { crash: on },
    { close: on },
    { partition: { on, direction: pick(random, ['both', 'incoming', 'outgoing']) } },
    { network: { on, latency: '100ms..250ms' } },
  ]);
  return { at, for: random.integer(300, 900), fault };
}
