import { expect, it } from 'vitest';
import { Simulation } from '../../../../../lab/worlds/world/simulated/engine/simulation.ts';
import { SimulatedNetwork } from '../../../../../lab/worlds/world/simulated/network/network.ts';
import { SimulatedStream } from '../../../../../lab/worlds/world/simulated/network/stream.ts';

it('a simulated stream delivers everything once and in order, despite 50% loss and a temporary partition', async () => {
  const simulation = new Simulation({ seed: 1 });
  const network = new SimulatedNetwork({
    simulation,
    random: simulation.random.stream('network'),
    quality: { latency: { fromUs: 100, toUs: 9_000 }, lossPerMille: 500, duplicatePerMille: 500 },
  });
  const link = { from: 'a', to: 'b' };
  const stream = new SimulatedStream(network, link, 'a -> b');
  const numbers = Array.from({ length: 50 }, (_, at) => at);
  const arrived: number[] = [];
  for (const number of numbers) stream.send(Uint8Array.of(number), () => arrived.push(number));
  const heal = network.cut([link]);
  await simulation.run({ atUs: 5_000_000 });
  expect(arrived).toEqual([]);
  heal();
  await simulation.run({});
  expect(arrived).toEqual(numbers);
});
