import { formatCount } from '../../src/tooling/quantities.ts';
import type { BuiltFile } from '../built-files.ts';
import type { BlockCoverage } from './covered-pool.ts';
import { reachedOffsets, statementOffsets } from './statements.ts';

/** The percentage of each folder's executable lines that the fuzzer must reach. */
const THRESHOLDS: Readonly<Record<string, number>> = {
  'src/raft': 90,
  'src/node': 90,
  'src/host': 90,
  'src/client': 90,
  'src/storage': 80,
  'src/transport': 80,
  'src/service': 80,
  'src/sqlite/database': 80,
  'src/sqlite/migrations': 80,
};

/** These files are tests for other implementations. */
export const CONFORMANCE_SUITES = /^src\/(storage|transport)\/conformance\b/;

/** The code that no simulated run can execute. docs/internals/fuzzing.md lists the same files. */
const EXCLUDED: readonly RegExp[] = [
  CONFORMANCE_SUITES,
  // These files call the operating system or OpenSSL directly, and the simulator replaces or omits them.
  /^src\/platform\/(files|system)\/(node-[\w-]+|mapped-tables|leveldb\/[\w-]+)\.ts$/,
  /^src\/transport\/tcp\/(open-socket|tls\/(tls|tls-watch|tls-credentials|credentials-key|x509))\.ts$/,
  /^src\/service\/(real-time|serve-member|inputs\/temporary-directory|backup\/save-file|monitoring\/(default-logger|process-warnings))\.ts$/,
];

export interface FileCoverage {
  readonly path: string;
  /** Whether each executable line of the source file was reached, in ascending order of line number. */
  readonly lines: ReadonlyMap<number, boolean>;
  /** Whether each statement was reached. */
  readonly statements: readonly boolean[];
}

/** A line is executable if a statement starts on it, and reached if one of those statements has run. */
export function fileCoverage(file: BuiltFile, threads: readonly BlockCoverage[]): FileCoverage {
  const offsets = statementOffsets(file.code);
  const byThread = threads.map((thread) => reachedOffsets(thread.get(file.path) ?? [], offsets));
  const statements = offsets.map((_, at) => byThread.some((reached) => reached[at]));
  const lines = new Map<number, boolean>();
  for (const [at, offset] of offsets.entries()) {
    const line = file.lineAt(offset);
    lines.set(line, lines.get(line) === true || statements[at] === true);
  }
  return { path: file.path, lines: new Map([...lines].sort(([a], [b]) => a - b)), statements };
}

/** Returns a table with a row for each folder of `src`, and whether every folder meets its threshold. */
export function folderTable(files: readonly FileCoverage[]): { text: string; isMet: boolean } {
  const folders = new Set([
    ...Object.keys(THRESHOLDS),
    ...files.map(({ path }) => path.split('/', 2).join('/')),
  ]);
  const rows = [['folder', 'lines', 'reached', 'of lines', 'of statements', 'threshold']];
  let isMet = true;
  const addRow = (name: string, members: readonly FileCoverage[]): void => {
    const lines = members.flatMap((file) => [...file.lines.values()]);
    if (lines.length === 0) return;
    const threshold = THRESHOLDS[name];
    const isBelow = percentage(lines) < (threshold ?? 0);
    isMet &&= !isBelow;
    rows.push([
      name,
      formatCount(lines.length),
      formatCount(lines.filter(Boolean).length),
      formatShare(lines),
      formatShare(members.flatMap(({ statements }) => statements)),
      threshold === undefined ? '' : `${isBelow ? 'BELOW' : 'meets'} ${threshold}%`,
    ]);
  };
  const counted = files.filter((file) => !isExcluded(file));
  for (const folder of folders) addRow(folder, filesUnder(counted, [`${folder}/`]));
  addRow('total', counted);
  addRow('excluded', files.filter(isExcluded));
  const text = rows.map(([name = '', ...cells]) =>
    (name.padEnd(21) + cells.map((cell) => cell.padStart(14)).join('')).trimEnd(),
  );
  return { text: `${text.join('\n')}\n`, isMet };
}

/** Lists the `count` files with the most unreached lines, and the numbers of those lines. */
export function leastCoveredFiles(files: readonly FileCoverage[], count: number): string {
  const unreached = ({ lines }: FileCoverage): number => [...lines.values()].filter((one) => !one).length;
  return files
    .filter((file) => !isExcluded(file) && unreached(file) > 0)
    .sort((a, b) => unreached(b) - unreached(a))
    .slice(0, count)
    .map(
      (file) =>
        `${file.path}: ${unreached(file)} of ${file.lines.size} lines not reached\n  ${unreachedRanges(file)}\n`,
    )
    .join('');
}

export function filesUnder<File extends { readonly path: string }>(
  files: readonly File[],
  prefixes: readonly string[],
): File[] {
  return files.filter(({ path }) => prefixes.some((prefix) => path.startsWith(prefix)));
}

/** Returns text such as `3, 7-12`. A range may span lines that are not executable. */
function unreachedRanges({ lines }: FileCoverage): string {
  const ranges: string[] = [];
  let first: number | null = null;
  for (const [line, isReached] of lines) {
    if (isReached) first = null;
    else if (first !== null) ranges[ranges.length - 1] = `${first}-${line}`;
    else {
      first = line;
      ranges.push(String(line));
    }
  }
  return ranges.join(', ');
}

const isExcluded = ({ path }: FileCoverage): boolean => EXCLUDED.some((pattern) => pattern.test(path));

/** Rounds down to one decimal, so that a share just below a threshold is not printed as meeting it. */
const percentage = (reached: readonly boolean[]): number =>
  Math.floor((1000 * reached.filter(Boolean).length) / reached.length) / 10;

const formatShare = (reached: readonly boolean[]): string => `${percentage(reached).toFixed(1)}%`;
