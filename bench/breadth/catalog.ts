// The modules in the folder `cases`, in the order of their published tables.

interface Entry {
  /** The heading of the case's table. Cases with the same heading share a table. */
  readonly feature: string;
  /** The first release that the case runs on, if that is later than 0.11.0. */
  readonly since?: string;
}

const DEFINITIONS = 'Tables, watches and events';
const FILES = 'Imports, exports and backups';
const MEMBERS = 'Members that close or return';

const ENTRIES = {
  tables: { feature: DEFINITIONS },
  scans: { feature: DEFINITIONS, since: '0.13.0' },
  queue: { feature: 'Tasks of a queue', since: '0.13.0' },
  leases: { feature: 'Leases of a definition', since: '0.13.0' },
  keys: { feature: 'Keys and locks' },
  credentials: { feature: 'Calls with a credential', since: '0.13.0' },
  sql: { feature: 'SQL statements' },
  'row-files': { feature: FILES },
  'sql-files': { feature: FILES },
  groups: { feature: 'Groups of a host' },
  starting: { feature: 'New processes' },
  closing: { feature: MEMBERS },
  returning: { feature: MEMBERS },
  'worker-tests': { feature: 'Tests with workers', since: '0.13.0' },
};

export type CaseName = keyof typeof ENTRIES;

export const CASES: Readonly<Record<CaseName, Entry>> = ENTRIES;
export const BREADTH_CASES = Object.keys(CASES) as readonly CaseName[];

/** Whether a release has the features that a case calls. */
export function isOfferedBy(name: CaseName, release: string): boolean {
  const { since } = CASES[name];
  return since === undefined || release.localeCompare(since, 'en', { numeric: true }) >= 0;
}
