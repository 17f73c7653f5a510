// The entry point of `npm run campaign [NAME]`. docs/internals/campaigns.md describes the campaigns.
import { readFileSync } from 'node:fs';
import { globSync } from 'tinyglobby';
import { exitCode } from '../cli/exit-code.ts';
import { runNode, vitest } from './run-node.ts';

interface Campaign {
  readonly description: string;
  /** The arguments of Node.js for each step. The user's further arguments select a part of the first, and then only that runs. */
  readonly steps: readonly (readonly string[])[];
  /** A program that the campaign needs besides Node.js. Such a campaign runs only when it is named. */
  readonly needs?: string;
}

/** How the names of each campaign's files in test/campaigns begin. All other files there belong to `clusters`. */
const prefixes = {
  sqlite: ['sqlite-'],
  sql: ['sql-'],
  service: ['service'],
  damage: ['damage/'],
  hosts: ['host-growth', 'placement-'],
};
const allFiles = [...vitest, '--config', 'vitest.campaigns.config.ts'];
const filesOf = (name: keyof typeof prefixes): string[] => [
  ...allFiles,
  ...prefixes[name].map((prefix) => `test/campaigns/${prefix}`),
];
const randomized =
  'recover-exhaustive removal-crash storm no-planted-bug run-scenario random-cluster lockstep durable-counter';
/** The test files whose default seed comes from test/seed.mjs. */
const properties = globSync('test/**/*.test.ts').filter((file) =>
  /\b(fc\.assert|fc\.sample|underFaults|serviceUnderFaults|simulate|runPrograms)\(/.test(
    readFileSync(file, 'utf8'),
  ),
);

const campaigns = new Map<string, Campaign>(
  Object.entries({
    randomized: {
      description: 'the randomized tests, with ten times as many seeds',
      steps: [['--env-file=test/campaigns/campaign.env', ...vitest, ...randomized.split(' ')]],
    },
    properties: {
      description: 'the property tests and tests under faults, with the seed in KONTIKI_SEED',
      steps: [['--env-file=test/built.env', ...vitest, ...properties]],
    },
    fuzzer: {
      description:
        'the slow tests of the lab, and the fuzzer against its mutants and the bugs that it has found',
      steps: [
        ['--env-file=test/built.env', ...vitest, '--project', 'fuzzer'],
        ['dist/tools/fuzz-found/main.js'],
      ],
    },
    clusters: {
      description: 'kills, flipped bits and rolling upgrades on real directories',
      steps: [[...allFiles, `--exclude=test/campaigns/{${Object.values(prefixes).flat().join()}}*`]],
    },
    comparison: {
      description: 'ordinary workloads on this build and on the previous release',
      steps: [['dist/tools/compare-releases/main.js']],
    },
    sqlite: { description: 'SQLite replicas that are killed under load', steps: [filesOf('sqlite')] },
    sql: { description: 'the SQL database under faults, and beside libSQL', steps: [filesOf('sql')] },
    service: { description: 'the service under faults', steps: [filesOf('service')] },
    damage: {
      description: "each kind of a service's files deleted, truncated and corrupted",
      steps: [filesOf('damage')],
    },
    hosts: { description: 'groups that move between hosts under load and faults', steps: [filesOf('hosts')] },
    etcd: {
      description: 'coordination beside a real etcd',
      steps: [['dist/tools/etcd-campaign/main.js']],
      needs: 'etcd',
    },
    operations: {
      description: "the guide's commands for operators",
      steps: [['dist/tools/operations-campaign/main.js']],
      needs: 'bash',
    },
  }),
);

const rows = [...campaigns].map(
  ([name, { description, needs }]) => `  ${name.padEnd(12)}${description}${needs ? ` (needs ${needs})` : ''}`,
);
const help = `Usage: npm run campaign -- [name] [options]

Run one long test campaign, or all that need no other program.

${rows.join('\n')}

Options after the name go to vitest, as in \`sql -t violate\`, or to the campaign, as in \`etcd --help\`.`;

async function main([name, ...options]: readonly string[]): Promise<number> {
  if (name === '--help' || name === '-h') {
    console.log(help);
    return 0;
  }
  const chosen = [...campaigns].filter(([one, { needs }]) => (name === undefined ? !needs : one === name));
  if (chosen.length === 0) {
    console.error(`There is no campaign ${JSON.stringify(name)}.\n\n${help}`);
    return exitCode.badInput;
  }
  for (const [one, { description, steps }] of chosen) {
    console.log(`== ${one}: ${description}`);
    const [first = []] = steps;
    for (const step of options.length > 0 ? [[...first, ...options]] : steps) {
      const code = await runNode(step);
      if (code !== 0) return code;
    }
  }
  return 0;
}

process.exitCode = await main(process.argv.slice(2));
