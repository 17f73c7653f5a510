// One member of a service with keys, SQL and a definition, of any release. It makes the calls that its parent sends.
import { createRequire } from 'node:module';

const { project, ...options } = JSON.parse(process.argv[2]);
process.on('disconnect', () => process.exit());
const service = await createRequire(`${project}/package.json`)('kontiki/service').start(options);

process.on('message', async ({ id, count }) => {
  // Each item weighs 472 bytes.
  const call = [1, 'count', Array(count).fill({ 1023: 1 })];
  const outcome = await service
    .machine()
    .propose(call, { timeoutMs: 120_000 })
    .catch(({ name, reason, message, details }) => ({
      name,
      reason: reason ?? details?.reason,
      message,
    }));
  process.send({ id, outcome });
});
process.send('ready');
