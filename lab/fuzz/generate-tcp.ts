import type { SimulatedRandom } from '../world/simulated/engine/random.ts';
import type { ScenarioDocument } from './candidate.ts';
import { pick } from './families.ts';

/** The share of scenarios, in thousandths, that run the production TCP transport. */
const TCP_PER_MILLE = 150;

/** Makes a share of the generated scenarios run the production TCP transport over simulated byte streams. */
export function withTcp(parent: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  // The stream depends on the scenario, because callers may generate many scenarios from one parent stream.
  const random = parent.stream(`tcp of ${JSON.stringify(document)}`);
  if (!random.chance(TCP_PER_MILLE)) return document;
  const { network, workload } = document;
  const hasStalledClient = random.chance(250);
  const tcp = {
    buffer: pick(random, ['2KiB', '8KiB', '64KiB']),
    ...(random.chance(400) ? { resets: pick(random, ['0.1%', '0.5%']) } : {}),
    ...(random.chance(400) ? { 'old-clients': '50%' } : {}),
    ...(hasStalledClient ? { 'stalled-clients': 1 } : {}),
    ...(random.chance(300) ? { queue: pick(random, ['1KiB', '8KiB']) } : {}),
    ...(random.chance(500) ? { 'keep-alive': pick(random, ['200ms', '500ms']) } : {}),
    ...(random.chance(500) ? { 'handshake-timeout': pick(random, ['500ms', '1s']) } : {}),
    ...(random.chance(500) ? { reconnect: '10ms..200ms' } : {}),
  };
  // Much of the transport serves clients, so most of these scenarios have some. External clients would
  // restrict the membership changes.
  const clients =
    !('spares' in document.cluster) && random.chance(600)
      ? { outside: pick(random, ['half', 'all']), 'local-reads': true }
      : {};
  return { ...document, network: { ...network, tcp }, workload: { ...clients, ...workload } };
}
