// Follows the README step by step outside the checkout, as a new user would. It tests the committed files,
// not the working tree, and needs Node, npm, git and the installed dependencies.
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import '../test/seed.mjs';
import { codeBlocks, expectIn, fetchWithRetry, runShell, sectionOf, Terminals } from './doc-steps.mjs';
import { tryOperations, tryQuickStart } from './guides.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
const work = mkdtempSync(join(tmpdir(), 'kontiki-first-hour-'));
const checkout = join(work, 'kontiki');
const first = join(work, 'first');
const readme = join(checkout, 'README.md');
const FIRST_SECTIONS = ['Replicate a state machine', 'Open the nodes yourself'];
const PNPM = 'npx --yes pnpm@12.31.0';

function installAndRunPrograms() {
  runShell(`git clone --quiet ${root} kontiki`, work);
  const [install] = codeBlocks(readme, 'Install', 'sh');
  const steps = install.trimEnd().split('\n');
  const last = steps.pop();
  // The compiler leaves the output of deleted source files, which must not be packed.
  mkdirSync(join(checkout, 'dist'));
  writeFileSync(join(checkout, 'dist/stale.js'), '');
  runShell(steps.join('\n'), checkout);
  if (runShell('tar -tzf kontiki-*.tgz', checkout).stdout.includes('dist/stale.js'))
    throw new Error('npm pack did not start from an empty dist');
  const startedAt = performance.now();
  const { stderr } = runShell(last, first);
  if (/warn/i.test(stderr)) throw new Error(`npm install printed a warning:\n${stderr}`);
  runPrograms(first, ...FIRST_SECTIONS);
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  console.log(`${seconds} s from npm install to the first replicated value`);
  runFurtherPrograms(first);
  runCommands(first);
}

function runFurtherPrograms(folder) {
  runPrograms(folder, 'Break a worker');
  expectIn(runPrograms(folder, 'Run a fault scenario'), 'PASSED');
  expectIn(runPrograms(folder, 'Test a property'), 'pass 1');
  runPrograms(folder, 'Use locks, keys, jobs and SQL');
}

/** Runs the commands that start other programs of the package, or copy its files. Each package manager packs by its own rules. */
function runCommands(folder) {
  runShell('test ! -e node_modules/kontiki/dist/src/index.js', folder);
  expectIn(runShell('npx kontiki fuzz --seed 1 --runs 2 --jobs 2 --time 10m', folder).stdout, '2 runs');
  writeFileSync(join(folder, 'short.yaml'), 'duration: 2s');
  // Exit code 4 means that the machine was too busy for the time bounds, and that every other check held.
  runShell('npx kontiki run short.yaml --world processes || [ $? = 4 ]', folder);
  runShell('npx kontiki init template --template coordination && cd template && node --test', folder);
}

/** Saves the files of some sections of the README, runs the commands that it gives for them, and returns their output. */
function runPrograms(folder, ...sections) {
  const files =
    /[Ss]ave\s(?:this|it)\sas\s`(\S+)`(?:,\sand\srun\s`([^`]+)`)?:\n\n```\w+( server)?\n([\s\S]*?)```/g;
  let output = '';
  const text = sections.map((section) => sectionOf(readme, section)).join('\n');
  for (const [, name, command, server, code] of text.matchAll(files)) {
    writeFileSync(join(folder, name), code);
    if (command === undefined) continue;
    const lines = [...code.matchAll(/console\.log\(.*\); \/\/ (.*)/g)].map(([, line]) => line);
    output += runShell(server === undefined ? command : untilPrinted(command, lines.length), folder).stdout;
    for (const line of lines) expectIn(output, line);
  }
  if (output === '') throw new Error(`the README has no program under "${sections}"`);
  return output;
}

/** Returns a script that runs a server until it has printed that many lines. The server must then stop with the exit code 0. */
function untilPrinted(command, count) {
  return `touch server.log; timeout --foreground 120 ${command} > server.log &
    until [ $(wc -l < server.log) -ge ${count} ]; do kill -0 $!; sleep 0.1; done
    kill $!; wait $!; cat server.log`;
}

/** Follows docs/guide/hand-written.md, and returns the folder of the project that it creates. */
async function tryCounters() {
  const [init, requests] = codeBlocks(join(checkout, 'docs/guide/hand-written.md'), 'Run it', 'sh');
  runShell(init, first);
  const project = join(first, 'counters');
  runShell('node --test', project);
  const terminals = new Terminals(project);
  try {
    terminals.start('cluster.mjs');
    const value = await fetchWithRetry('http://127.0.0.1:8001/apples?by=5', 'POST');
    // Request an unusual path that names no counter. No request may crash a server.
    for (const port of [8001, 8002, 8003]) await fetchWithRetry(`http://127.0.0.1:${port}//:x`);
    expectIn(await fetchWithRetry('http://127.0.0.1:8002/apples'), value);
    expectIn(runShell(requests, project).stdout, `${Number(value) + 5}`);
    await terminals.stop('cluster.mjs');
  } finally {
    terminals.killAll();
  }
  return project;
}

/** Checks that a fresh clone of the generated project can be installed and passes its tests. */
function cloneProject(project) {
  runShell(
    'git init --quiet && git add . && git -c user.name=n -c user.email=n commit --quiet --message first',
    project,
  );
  runShell(
    `git clone --quiet ${project} elsewhere && cd elsewhere && npm install --ignore-scripts && node --test`,
    work,
  );
}

/**
 * Type-checks a user program with the oldest supported and the newest TypeScript, in every module resolution
 * mode. Then lints the package.
 */
function compileAndLint() {
  const folder = join(work, 'typed');
  cpSync(join(root, '.ci', 'typed-program.ts'), join(folder, 'program.mts'));
  runShell('npm init -y', folder);
  runShell(
    'npm install --ignore-scripts ../kontiki/kontiki-*.tgz @types/node@26 prom-client@15 @opentelemetry/api@1 ' +
      'oldest@npm:typescript@5.8.3 newest@npm:typescript@7.1.2 publint@0.3.25 @arethetypeswrong/cli@0.18.6',
    folder,
  );
  for (const compiler of ['oldest', 'newest']) {
    for (const [resolution, module] of Object.entries({
      node16: 'node16',
      nodenext: 'nodenext',
      bundler: 'esnext',
    })) {
      runShell(
        `node node_modules/${compiler}/bin/tsc --noEmit --strict --skipLibCheck false --exactOptionalPropertyTypes ` +
          `--target es2022 --types node --module ${module} --moduleResolution ${resolution} program.mts`,
        folder,
      );
    }
  }
  runShell('npx publint --strict ../kontiki/kontiki-*.tgz', folder);
  // The declarations describe ES modules, which Node.js can also `require`.
  runShell('npx attw --profile esm-only ../kontiki/kontiki-*.tgz', folder);
}

/**
 * Compiles, tests and runs a CommonJS project that is configured like one of NestJS, with the guide's step for Jest.
 * Then bundles its program into one file, and runs that in a folder without `node_modules`.
 */
function tryCommonJsAndBundle() {
  const folder = join(work, 'commonjs');
  cpSync(join(checkout, '.ci', 'commonjs-project'), folder, { recursive: true });
  runShell('npm install --ignore-scripts --prefer-offline --no-audit ../kontiki/kontiki-*.tgz', folder);
  runShell('npx tsc && npm test', folder);
  expectIn(runShell('node dist/main.js', folder).stdout, 'total: 21');
  runShell('node one-copy.cjs', folder);

  const deployed = join(work, 'deployed');
  runShell(
    'npx esbuild src/main.ts one-copy.cjs --bundle --platform=node --entry-names="[name]" --outdir=../deployed',
    folder,
  );
  expectIn(runShell('node main.js', deployed).stdout, 'total: 21');
  expectIn(runShell('node main.js', deployed).stdout, 'total: 42');
  runShell('node one-copy.js', deployed);
}

/** Runs the README's programs in a new project, in which a command has installed Kontiki. */
function tryInstallation(name, install) {
  const folder = join(work, name);
  mkdirSync(folder);
  runShell(`npm init -y && ${install}`, folder);
  runPrograms(folder, ...FIRST_SECTIONS);
  runFurtherPrograms(folder);
  runCommands(folder);
}

try {
  installAndRunPrograms();
  await tryQuickStart(join(checkout, 'docs'), first);
  const project = await tryCounters();
  cloneProject(project);
  await tryOperations(join(checkout, 'docs'), project);
  compileAndLint();
  tryCommonJsAndBundle();
  const url = `git+file://${checkout}`;
  tryInstallation('npm-git', `npm install ${url}`);
  tryInstallation('pnpm-tarball', `${PNPM} add --ignore-scripts ../kontiki/kontiki-*.tgz zod`);
  tryInstallation(
    'pnpm-git',
    `${PNPM} add --allow-build=kontiki@${url} --allow-build='!classic-level' --allow-build='!msgpackr-extract' ${url} zod`,
  );
  console.log('all steps in the README and the guides work as documented');
} finally {
  rmSync(work, { recursive: true, force: true });
}
