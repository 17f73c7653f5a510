// The calls that the page makes. Each is a POST of JSON to `api/NAME`, and its answer is a series of `Message`s, one on each line.
import type { ArchiveStatus, FailingTimers, QueueStatus } from '../../../src/common/status/node-status.ts';
import type { TaskSurvey } from '../../../src/definition/protocol/admin.ts';
import type {
  BusyGroups,
  TableDescription,
  WorkerList,
} from '../../../src/definition/protocol/inspection.ts';

/** All pages share one answer to a read for this long. */
export const REFRESH_MS = 1000;

/** A page repeats these calls for as long as it shows their answers. */
export interface Reads {
  snapshot(request: object): Snapshot;
  queue(request: { readonly queue: string }): {
    readonly workerList: WorkerList;
    readonly groups: BusyGroups;
  };
  /** Refuses a filter that needs a scan. */
  tasks(request: TaskQuery): Page<TaskLine>;
  tables(request: object): readonly TableDescription[];
  rows(request: RowQuery): Page<RowLine>;
  keys(request: NameQuery): Page<KeyLine>;
  locks(request: NameQuery): Page<LockLine>;
  jobs(request: object): readonly JobLine[];
  store(
    request: object,
  ): { readonly keys: number; readonly storeBytes: number; readonly lockRequests: number } | null;
}

/** These run only when the operator asks, report their progress, and end when the page abandons them. */
export interface Errands {
  search(request: TaskQuery): Page<TaskLine>;
  history(request: { readonly table: string; readonly key: string }): History;
  preview(request: Action): Preview;
  act(request: Action): readonly string[];
}

export type Message<Result> =
  | { readonly progress: Progress }
  | { readonly result: Result; readonly ageMs: number }
  | { readonly failure: Advised };

export interface Progress {
  readonly text: string;
  /** From 0 to 1, if it is known. */
  readonly share?: number;
}

/** A command in either text is in backticks. */
export interface Advised {
  readonly message: string;
  readonly advice: string | null;
}

export interface Snapshot {
  readonly dateMs: number;
  readonly subject: 'service' | 'cluster';
  readonly verdict: string;
  readonly health: 'healthy' | 'degraded' | 'unavailable';
  readonly clusterId: string | null;
  readonly problems: readonly Advised[];
  readonly attention: readonly (Advised & { readonly tasks: Pick<TaskQuery, 'queue' | 'state'> | null })[];
  readonly notes: readonly Advised[];
  readonly groups: readonly GroupLine[];
  readonly queues: readonly QueueStatus[];
  readonly archives: readonly ArchiveStatus[];
  readonly callers: readonly { readonly name: string; readonly expiresAt: number | null }[];
  readonly calls: readonly CallLine[];
  readonly failingTimers: FailingTimers | null;
  /** Why the rates lack some members, such as one of 0.13.0. */
  readonly unmeasured: readonly Advised[];
  readonly points: readonly Point[];
  readonly elections: readonly Election[];
  /** The parts of the page that apply. */
  readonly has: Readonly<Record<'definition' | 'tables' | 'queues' | 'store' | 'archive', boolean>>;
  /** Why the console can show no rows, and why it can take no action. Each is null if it can. */
  readonly cannot: Readonly<Record<'read' | 'act', Advised | null>>;
  /** The groups of the hosts, among which the operator can choose. A service has none. */
  readonly choices: readonly string[];
}

export interface GroupLine {
  readonly group: string;
  readonly leader: string | null;
  readonly members: readonly MemberLine[];
}

export interface MemberLine {
  readonly id: string;
  readonly address: string;
  readonly role: string;
  readonly isUp: boolean;
  readonly lag: number | null;
  readonly diskFree: string | null;
  readonly memory: { readonly share: number; readonly text: string } | null;
  readonly release: string | null;
}

export interface CallLine {
  readonly kind: 'command' | 'query';
  readonly name: string;
  readonly outcomes: Readonly<Record<string, { readonly perSecond: number; readonly total: number }>>;
}

export interface Point {
  readonly dateMs: number;
  /** By the name of the series. One that could not be measured is missing. */
  readonly values: Readonly<Record<string, number>>;
}

export interface Election {
  readonly dateMs: number;
  readonly group: string;
  readonly leader: string;
}

export interface Page<Line> {
  readonly lines: readonly Line[];
  /** The number of lines on all pages, if it is known. */
  readonly total: number | null;
  readonly next: string | null;
}

export interface NameQuery {
  readonly prefix?: string | undefined;
  readonly after?: string | undefined;
}

export interface RowQuery extends NameQuery {
  readonly table: string;
  readonly key?: string | undefined;
  readonly index?: string | undefined;
}

export interface TaskFilters {
  readonly queue: string;
  readonly taskGroup?: string | undefined;
  readonly id?: string | undefined;
  readonly error?: string | undefined;
}

export interface TaskQuery extends TaskFilters {
  readonly state?: string | undefined;
  readonly after?: string | undefined;
}

/** Whether a member may have to examine many tasks to fill one page. */
export function needsScan({ state, taskGroup, id, error }: TaskQuery): boolean {
  return id === undefined && (error !== undefined || (taskGroup !== undefined && state !== 'waiting'));
}

export interface Action extends TaskFilters {
  readonly action: 'retry' | 'delete' | 'stop' | 'pause' | 'resume';
  /** The fencing token of the attempt to stop. */
  readonly token?: number | undefined;
  /** The phrase of the preview. */
  readonly confirm?: string | undefined;
}

export interface Preview {
  readonly lines: readonly string[];
  readonly errors: TaskSurvey['errors'];
  /** The command that does the same, or null if there is nothing to do. */
  readonly command: string | null;
  readonly confirm?: string | undefined;
}

/** `short` is the beginning of the value on one line, and `json` has all its lines. */
export interface Value {
  readonly short: string;
  readonly json: readonly string[];
}

export interface TaskLine {
  readonly id: string;
  readonly state: string;
  readonly group: string | null;
  readonly attempts: string;
  readonly age: string | null;
  readonly error: string | null;
  readonly token: number | null;
  readonly summary: string;
  readonly advice: string | null;
  readonly payload: Value;
}

export interface RowLine {
  readonly key: string;
  readonly fields: readonly (readonly [name: string, text: string])[];
  readonly value: Value;
}

export interface KeyLine {
  readonly key: string;
  readonly value: Value;
  readonly version: number;
  readonly lease: number | null;
}

export interface LockLine {
  readonly name: string;
  readonly holders: readonly string[];
  readonly waiting: number;
}

export interface JobLine {
  readonly name: string;
  readonly schedule: string;
  readonly instances: number;
  readonly state: string;
  readonly last: { readonly result: string; readonly date: string; readonly error: string | null } | null;
  readonly next: string | null;
}

export interface History {
  /** The latest come first. An entry without a date is a gap in the archive. */
  readonly entries: readonly {
    readonly date: string | null;
    readonly title: string;
    readonly changes: readonly string[];
  }[];
  /** The number of earlier entries that are left out. */
  readonly omitted: number;
  readonly command: string;
}
