// node run.mjs BUILD_DIR [--fixed] [--seeds N] [--verbose] [NAME...]
// Without --seeds, each test runs once with its default seed; with it, with the seeds 1000, 2000, ...
// A NAME is a bug or an entry point. Each test has a process of its own.
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const {
  values,
  positionals: [build, ...names],
} = parseArgs({
  allowPositionals: true,
  options: {
    fixed: { type: 'boolean' },
    verbose: { type: 'boolean' },
    seeds: { type: 'string' },
    one: { type: 'string' },
  },
});
process.env.USER_BUGS_BUILD = resolve(build);

if (values.one) {
  const [entry, name, seed] = JSON.parse(values.one);
  const { bugs } = await import(`./${entry}.mjs`);
  const start = performance.now();
  const outcome = await Promise.resolve()
    .then(() => bugs[name](Boolean(values.fixed), seed ?? undefined))
    .then(
      (result) => ({ failed: false, text: JSON.stringify(result) }),
      (error) => ({ failed: true, kind: error.name, text: `${error.name}: ${error.message}` }),
    );
  process.stdout.write(`\nRESULT ${JSON.stringify({ ...outcome, ms: performance.now() - start })}\n`, () =>
    process.exit(),
  );
} else {
  const seeds = values.seeds
    ? Array.from({ length: Number(values.seeds) }, (_, i) => 1000 * (i + 1))
    : [null];
  let [failed, total] = [0, 0];
  for (const entry of [
    'under-faults',
    'simulate',
    'service-under-faults',
    'workers',
    'queues-and-leases',
    'systems',
  ]) {
    for (const name of Object.keys((await import(`./${entry}.mjs`)).bugs)) {
      if (names.length > 0 && !names.includes(name) && !names.includes(entry)) continue;
      for (const seed of seeds) {
        const args = [
          fileURLToPath(import.meta.url),
          build,
          '--one',
          JSON.stringify([entry, name, seed]),
          ...(values.fixed ? ['--fixed'] : []),
        ];
        const child = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 900_000 });
        const line = /^RESULT (.*)$/m.exec(child.stdout)?.[1];
        const result = line ? JSON.parse(line) : { text: child.stderr || 'timed out', ms: Number.NaN };
        const isBroken = !line || /^(InvalidOptions|TypeError|ReferenceError)$/.test(result.kind);
        const word = isBroken
          ? 'ERROR'
          : values.fixed
            ? result.failed
              ? 'FALSE-ALARM'
              : 'passed'
            : result.failed
              ? 'found'
              : 'missed';
        total += 1;
        if (result.failed && !isBroken) failed += 1;
        console.log(
          word.padEnd(11),
          `${entry}/${name}`.padEnd(46),
          seed ?? '',
          `${(result.ms / 1000).toFixed(1)} s`,
          values.verbose ? `\n${result.text}` : result.text.replace(/\s+/g, ' ').slice(0, 170),
        );
      }
    }
  }
  console.log(`${failed} of ${total} ${values.fixed ? 'corrected forms failed' : 'found'}`);
}
