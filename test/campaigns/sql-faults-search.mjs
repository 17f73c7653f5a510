// Runs generated service scenarios on the given build, and sends the first violation to the parent, or null.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const { build, from, count, needed } = JSON.parse(process.argv[2]);
const load = (file) => import(pathToFileURL(join(build, file)).href);
const { parseScenario, runScenario } = await load('lab/index.js');
const { generateService } = await load('lab/scenarios/features/service/generate.js');
const { toYaml } = await load('lab/kontiki-tests/fuzz/candidate.js');
const { SimulatedRandom } = await load('lab/worlds/world/simulated/engine/random.js');

async function firstViolation() {
  for (let seed = from; seed < from + count; seed += 1) {
    const text = toYaml(generateService(SimulatedRandom.fromSeed(seed)));
    if (!new RegExp(needed).test(text)) continue;
    const { verdict, violation } = await runScenario(parseScenario(text), { seed, tellsSteps: false });
    if (verdict === 'violated') return `seed ${seed}: ${violation.checker}: ${violation.message}`;
  }
  return null;
}

process.send({ violation: await firstViolation() }, () => process.exit());
