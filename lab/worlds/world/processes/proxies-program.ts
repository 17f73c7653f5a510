import { Toxiproxy } from '../../toxiproxy/server.ts';
import { reportingTo } from '../../toxiproxy/upstream-failures.ts';
import { SimulatedRandom } from '../simulated/engine/random.ts';
import { watchSchedulingDelays } from './recording/scheduling-delay.ts';

const STEPS = 2 ** 30;

/**
 * This program runs the fault-injecting network proxies in their own process, so that a busy test runner does
 * not slow down the traffic between replicas.
 */
const random = SimulatedRandom.fromSeed(Number(process.argv[2])).stream('toxiproxy');
const toxiproxy = await Toxiproxy.start({
  host: '127.0.0.1',
  port: 0,
  // The upstreams are replicas, which the scenario kills on purpose.
  ...reportingTo(() => {}),
  random: () => random.integer(0, STEPS) / STEPS,
});
process.send?.(toxiproxy.url);
watchSchedulingDelays(
  () => Number(process.hrtime.bigint()) / 1e6,
  (late) => process.send?.(late),
);
process.once('disconnect', () => process.exit());
