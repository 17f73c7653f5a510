import { z } from 'zod';
import type { Admin } from '../../../src/client/index.ts';
import { messageOf } from '../../environment.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { failureOf, InvalidInput } from '../cluster/failures.ts';
import { STATUS_TIMEOUT_MS } from '../cluster/status-report.ts';
import { Inspector } from '../inspection/inspector.ts';
import { asInput } from '../past/open-backup.ts';
import { errands } from './errands.ts';
import type { Advised, Progress, Snapshot } from './protocol.ts';
import { reads } from './reads.ts';
import type { Answer } from './server.ts';
import { SharedReads } from './shared-reads.ts';
import { type Arguments, Watch } from './watch.ts';

const PROGRESS_MS = 100;
/** How often an open page has the groups of the hosts listed again. */
const LISTING_MS = 30_000;

const text = z.string().optional();
/** The fields of all calls. `group` chooses among the groups of the hosts. */
const Request = z.strictObject({
  ...{ group: text, queue: text, taskGroup: text, id: text, error: text, confirm: text },
  ...{ table: text, key: text, prefix: text, index: text, after: text },
  state: z.enum(['waiting', 'running', 'dead']).optional(),
  action: z.enum(['retry', 'delete', 'stop', 'pause', 'resume']).optional(),
  token: z.number().optional(),
});

/** Answers the calls of all pages. */
export class Desk implements AsyncDisposable {
  readonly #admin: Admin;
  readonly #args: Arguments;
  readonly #context: ClusterContext;
  readonly #shared: SharedReads;
  readonly #watches = new Map<string | undefined, Watch>();
  /** The group of a page that has chosen none. */
  #home: string | undefined;
  #choices: readonly string[] = [];
  #listedAt = Number.NEGATIVE_INFINITY;

  constructor(admin: Admin, args: Arguments, context: ClusterContext) {
    this.#admin = admin;
    this.#args = args;
    this.#context = context;
    this.#shared = new SharedReads(context.clock);
    this.#home = context.connection.group;
  }

  /** Reads the first snapshot. @throws what `kontiki status` would throw, as for a wrong secret. */
  async open(): Promise<void> {
    await this.#listGroups();
    if (this.#home === undefined && !this.#choices.includes('default')) this.#home = this.#choices[0];
    await this.#snapshot(undefined);
  }

  readonly answer: Answer = async (name, body, send, signal) => {
    const { clock } = this.#context;
    let reportedAt = Number.NEGATIVE_INFINITY;
    const report = (progress: Progress): void => {
      if (clock.now() < reportedAt + PROGRESS_MS) return;
      reportedAt = clock.now();
      send({ progress });
    };
    try {
      send(await this.#call(name, body, report, AbortSignal.any([signal, this.#context.signal])));
    } catch (error) {
      if (!signal.aborted && !this.#context.signal.aborted) send({ failure: this.#explain(error) });
    }
  };

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#watches.values().map((watch) => watch[Symbol.asyncDispose]()));
  }

  async #call(
    name: string,
    body: unknown,
    report: (progress: Progress) => void,
    signal: AbortSignal,
  ): Promise<{ result: unknown; ageMs: number }> {
    const parsed = Request.safeParse(body);
    if (!parsed.success) throw new InvalidInput(z.prettifyError(parsed.error));
    const { group, ...request } = parsed.data;
    if (name === 'snapshot') return this.#snapshot(group);
    const watch = this.#watchOf(group);
    if (Object.hasOwn(reads, name)) {
      const read = reads[name as keyof typeof reads];
      return this.#shared.get(
        JSON.stringify([name, group ?? this.#home, request]),
        () => read(watch, request as never) as Promise<unknown>,
      );
    }
    if (!Object.hasOwn(errands, name)) throw new InvalidInput(`the console has no call ${name}`);
    using inspector = new Inspector({ connection: watch.machineConnection, signal });
    try {
      const run = errands[name as keyof typeof errands];
      return { result: await run({ watch, inspector, signal, report }, request as never), ageMs: 0 };
    } finally {
      if (name === 'act') this.#shared.clear();
    }
  }

  #snapshot(group: string | undefined): Promise<{ result: Snapshot; ageMs: number }> {
    const watch = this.#watchOf(group);
    return this.#shared.get(JSON.stringify(['snapshot', group ?? this.#home]), async () => {
      void this.#listGroups();
      const snapshot = await watch.snapshot();
      return { ...snapshot, choices: snapshot.subject === 'service' ? [] : this.#choices };
    });
  }

  #watchOf(chosen: string | undefined): Watch {
    const group = chosen ?? this.#home;
    return this.#watches.getOrInsertComputed(group, () => {
      const { connection } = this.#context;
      if (group === connection.group) return new Watch(this.#args, this.#context);
      if (!this.#choices.includes(group as string))
        throw new InvalidInput(`the hosts have no group ${group}`);
      // `--cluster-id` pins only the group with which the console was started.
      const own = { ...connection, group, clusterId: undefined };
      return new Watch({ ...this.#args, group }, { ...this.#context, connection: own, serviceId: undefined });
    });
  }

  async #listGroups(): Promise<void> {
    const { clock, signal, service, connection } = this.#context;
    if (service !== null || clock.now() < this.#listedAt + LISTING_MS) return;
    this.#listedAt = clock.now();
    const timeoutMs = connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS;
    // Members that are no hosts refuse the call, and the snapshot reports any other failure.
    const placement = await this.#admin.hosts.list({ signal, timeoutMs }).catch(() => null);
    if (placement?.groups.length) this.#choices = placement.groups.map(({ name }) => name);
  }

  #explain(error: unknown): Advised {
    const failure = failureOf(asInput(error), 'console');
    if (failure !== null)
      return {
        // A message can also begin with a name, which must keep its case.
        message: failure.message.replace(/^(?=(the|this|that|no) )./, (first) => first.toUpperCase()),
        advice: failure.code === 'KONTIKI_INVALID_INPUT' ? null : failure.advice,
      };
    this.#context.output.note(...String(Object(error).stack ?? error).split('\n'));
    return {
      message: messageOf(error),
      advice: "This is a bug in Kontiki. The console's terminal has the stack.",
    };
  }
}
