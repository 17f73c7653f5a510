// Works out which files of a folder are upward migrations, and in which order their tool runs them.
import { InvalidOptions } from '../../../common/errors.ts';
import { NotUtf8, utf8Text } from '../../../platform/bytes/utf8-text.ts';
import { messageOf } from '../../../platform/thrown-value.ts';

export interface Layout {
  /** The relative paths of the steps, in their order. */
  readonly names: readonly string[];
  readonly warnings: readonly string[];
  /** For each step that its place in the folder makes doubtful, the reason, worded to follow its name. */
  readonly doubts: ReadonlyMap<string, string>;
}

/** Returns the bytes of a file in the folder. */
type Read = (name: string) => Buffer;

/** The file names of one tool. */
interface Convention {
  readonly tool: string;
  readonly step: RegExp;
  sortKey(name: string): string;
}

const DRIZZLE_JOURNAL = 'meta/_journal.json';
const FLYWAY_VERSIONED = /(?:^|\/)V(\d+(?:[._]\d+)*)(?:__[^/]*)?\.(?:sql|SQL)$/;
const FLYWAY_REPEATABLE = /(?:^|\/)R__([^/]*)\.(?:sql|SQL)$/;
const NUMBERED = /^\d[^/]*\.sql$/i;
const PROGRAM = /^V?\d[^/]*\.(go|[cm]?[jt]s|py|rb|java|sh|sql\.txt)$/i;

const PLAIN: Convention = { tool: 'Kontiki', step: /^[^/]+(\/migration|\/up)?\.sql$/i, sortKey: byVersion };
const PRISMA: Convention = {
  tool: 'Prisma',
  step: /^[^/]+\/migration\.sql$/,
  sortKey: (name) => name.replace('/', '\0'),
};
const DBMATE: Convention = { tool: 'dbmate', step: NUMBERED, sortKey: (name) => name };
const GOOSE: Convention = { tool: 'goose', step: NUMBERED, sortKey: byVersion };
const GOLANG_MIGRATE: Convention = { tool: 'golang-migrate', step: NUMBERED, sortKey: byVersion };
const DIESEL: Convention = {
  tool: 'Diesel',
  step: /^[^/]+\/up\.sql$/,
  sortKey: (name) => name.replace(/^([^_/]*)/, (version) => `${version.replaceAll('-', '')}\0`),
};
const FLYWAY: Convention = {
  tool: 'Flyway',
  step: new RegExp(`${FLYWAY_VERSIONED.source}|${FLYWAY_REPEATABLE.source}`),
  sortKey(name) {
    const version = FLYWAY_VERSIONED.exec(name)?.[1]?.replaceAll('_', '.');
    return version === undefined ? `R${FLYWAY_REPEATABLE.exec(name)?.[1]}` : `${byNumbers(version)} ${name}`;
  },
};

/** @param paths - The relative paths of everything in the folder. */
export function layoutOf(paths: readonly string[], read: Read): Layout {
  // Hidden entries include the resource forks of macOS, and the real files behind a ConfigMap's links.
  const files = new Set(paths.filter((path) => !/(^|\/)(\.|__MACOSX\/)/.test(path)).sort());
  const upward = [...files].filter((name) => /\.sql$/i.test(name) && !isDownward(name, files));
  const leftOut = (names: readonly string[], why: string): string[] =>
    names.map((name) => `${name} is not run as a migration, because ${why}`);
  if (files.has(DRIZZLE_JOURNAL)) {
    const listed = new Set(drizzleNames(read));
    const unlisted = upward.filter((name) => !listed.has(name));
    return {
      names: [...listed],
      warnings: leftOut(unlisted, `${DRIZZLE_JOURNAL} does not list it`),
      doubts: new Map(),
    };
  }
  const { tool, step, sortKey } = conventionOf(upward, files, read);
  const doubtful = upward.filter((name) => mayBeDownward(name, upward));
  const names = sortedBy(
    upward.filter((name) => step.test(name) && !doubtful.includes(name)),
    sortKey,
  );
  const programs = [...files].filter((name) => PROGRAM.test(name));
  const warnings = [
    ...leftOut(doubtful, 'it seems to undo the file with the same number: rename it if it does not'),
    ...leftOut(
      upward.filter((name) => !step.test(name)),
      `${tool} does not name its migrations in this way`,
    ),
    ...leftOut(programs, 'it is not an .sql file'),
    ...names
      .filter((name) => FLYWAY_REPEATABLE.test(name))
      .map((name) => `${name} runs only once, although Flyway would repeat it after a change`),
  ];
  return {
    names,
    warnings,
    doubts: new Map([...unnumbered(names), ...afterPrograms(names, programs, sortKey)]),
  };
}

/** Returns the steps as release 0.3.0 found them. Entries in command format 1 must replay with exactly these. */
export function originalNames(paths: readonly string[], read: Read): string[] {
  if (paths.includes(DRIZZLE_JOURNAL)) return drizzleNames(read);
  return paths
    .filter((path) => /^[^/]+(\/migration)?\.sql$/.test(path) && !/[._]down\.sql$/.test(path))
    .sort((a, b) => (byNumbers(a) < byNumbers(b) ? -1 : 1));
}

/** Returns why a step needs a substitution that its tool would make, or null. */
export function whyTemplate(name: string, sql: string): string | null {
  const isTemplate =
    /^--\s*\+goose\s+envsub\s+on\b/im.test(sql) || (FLYWAY.step.test(name) && /\$\{[\w:.]+\}/.test(sql));
  return isTemplate ? 'has placeholders, which Kontiki does not replace: write their values' : null;
}

function conventionOf(upward: readonly string[], files: ReadonlySet<string>, read: Read): Convention {
  if (files.has('migration_lock.toml')) return PRISMA;
  const numbered = upward.filter((name) => NUMBERED.test(name));
  const [first] = numbered;
  if (first === undefined) {
    if (upward.some((name) => PRISMA.step.test(name))) return PLAIN;
    if (upward.some((name) => DIESEL.step.test(name))) return DIESEL;
    return upward.some((name) => name.includes('__') && FLYWAY_VERSIONED.test(name)) ? FLYWAY : PLAIN;
  }
  if (numbered.every((name) => /\.up\.sql$/i.test(name))) return GOLANG_MIGRATE;
  // A file in UTF-16 never runs, but it must not turn the folder into a plain one, in which other files would.
  const text = read(first).toString().replaceAll('\0', '');
  if (/--\s*migrate:up\b/.test(text)) return DBMATE;
  return /--\s*\+goose\s+up\b/i.test(text) ? GOOSE : PLAIN;
}

const DOWNWARD_SUFFIX = /([._-]+)(?:down|undo|rollback|revert)(\.sql)$/i;

/** A name such as `2_add_thumbs_down.sql` undoes something only if its upward file exists. */
function isDownward(name: string, files: ReadonlySet<string>): boolean {
  if (/[./](down|undo|rollback)\.sql$|^\d+\.undo\./i.test(name) || /(^|\/)U\d[\d._]*__[^/]*$/.test(name))
    return true;
  const twins = ['$1up$2', '$1UP$2', '$1Up$2', '$1do$2', '$2'].map((twin) =>
    name.replace(DOWNWARD_SUFFIX, twin),
  );
  return twins.some((twin) => twin !== name && files.has(twin));
}

function mayBeDownward(name: string, upward: readonly string[]): boolean {
  if (!DOWNWARD_SUFFIX.test(name) && !/^\d[\d._-]*(down|undo)[._-]/i.test(name)) return false;
  const numberOf = (path: string): string | undefined => /^\d+(?:[._-]\d+)*/.exec(path)?.[0];
  return (
    numberOf(name) !== undefined &&
    upward.some((other) => other !== name && numberOf(other) === numberOf(name))
  );
}

/** A script such as `reset.sql` may lie beside the numbered steps, and would run after them. */
function unnumbered(names: readonly string[]): [name: string, doubt: string][] {
  if (!/^\d/.test(names[0] ?? '')) return [];
  const doubt =
    'has no number, unlike the others, and may be no migration: move it out of the folder, or number it';
  return names.filter((name) => !/^\d|\//.test(name)).map((name) => [name, doubt]);
}

/**
 * The step after a program may drop the data that the program would have converted. A program that has the number of
 * an SQL file is taken for its wrapper or its test.
 */
function afterPrograms(
  names: readonly string[],
  programs: readonly string[],
  sortKey: Convention['sortKey'],
): [name: string, doubt: string][] {
  const versions = new Set(names.map(versionOf));
  return programs.flatMap((program): [string, string][] => {
    const key = sortKey(program.replace(/\.(sql\.txt|\w+)$/i, '.sql'));
    const next = names.find((name) => sortKey(name) > key);
    if (next === undefined || versions.has(versionOf(program))) return [];
    return [
      [
        next,
        `follows ${program}, which Kontiki cannot run: write that step as SQL, or move it out of the folder`,
      ],
    ];
  });
}

/** Returns the number or the date with which a name begins. */
export function versionOf(name: string | null): string | undefined {
  return /^v?\d+(?:[._T-]\d+)*/i.exec(name ?? '')?.[0];
}

function drizzleNames(read: Read): string[] {
  try {
    return JSON.parse(utf8Text(read(DRIZZLE_JOURNAL)).trimStart()).entries.map(
      ({ tag }: { tag: string }) => `${tag}.sql`,
    );
  } catch (error) {
    const problem =
      error instanceof NotUtf8 ? error.message : `is not a journal of drizzle-kit: ${messageOf(error)}`;
    throw new InvalidOptions([`migrations: ${DRIZZLE_JOURNAL} ${problem}`]);
  }
}

function sortedBy(names: readonly string[], keyOf: (name: string) => string): string[] {
  const keyed = names.map((name) => ({ name, key: keyOf(name) }));
  return keyed.sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key)).map(({ name }) => name);
}

/** Version 1 precedes version 1.1, whichever character follows it. */
function byVersion(name: string): string {
  return byNumbers(name.replace(/^v?\d+(\.\d+)*/i, '$& '));
}

function byNumbers(name: string): string {
  return name.replace(/\d+/g, (digits) => digits.padStart(20, '0'));
}
