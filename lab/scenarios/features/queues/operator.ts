// An operator lists, stops, retries, deletes, pauses, resumes and imports tasks, and ends leases, through the admin API, as `kontiki tasks` and `kontiki rows` do.
import { type AdminOptions, adminSettings } from '../../../../src/client/admin/admin-options.ts';
import { AdminServers, resultOf } from '../../../../src/client/admin/admin-servers.ts';
import { type CallPlan, GroupCaller } from '../../../../src/client/admin/group-caller.ts';
import type { TaskPage } from '../../../../src/definition/protocol/inspection.ts';
import { type Encoded, encodeRow, itemOf } from '../../../../src/definition/tables/row-writer.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../generators/families.ts';
import type { ImportedTask, OperatorRequest } from './applied-calls.ts';
import { QUEUE } from './depot.ts';
import type { Shared } from './holder-program.ts';
import { DELAY_MS_MAX, TASK_GROUPS } from './step-source.ts';

const REST_MS_MAX = 600;

export class QueueOperator {
  readonly #shared: Shared;
  readonly #options: AdminOptions;
  readonly #random: SimulatedRandom;

  constructor(shared: Shared, options: AdminOptions, random: SimulatedRandom) {
    this.#shared = shared;
    this.#options = options;
    this.#random = random;
  }

  /** Resolves once the faults have ended. A pause may remain, if its resumption has failed. */
  async run(): Promise<void> {
    const { healed } = this.#shared;
    while (!healed.aborted) {
      if (this.#random.chance(300)) await this.#look();
      await this.#change();
    }
  }

  async #change(): Promise<void> {
    const { steps, healed } = this.#shared;
    const random = this.#random;
    const action = pick(random, [
      'retry-tasks',
      'retry-tasks',
      'delete-tasks',
      'pause-tasks',
      'import',
      'stop-task',
      'stop-task',
      'end-leases',
    ] as const);
    const selection = {
      table: QUEUE,
      ...(random.chance(action === 'pause-tasks' ? 750 : 400) && { group: pick(random, TASK_GROUPS) }),
    };
    if (action === 'import') {
      const rows = Array.from({ length: random.integer(1, 4) }, () => this.#row());
      await this.#call({ action, table: QUEUE, offset: 0, rows });
    } else if (action === 'pause-tasks') {
      await this.#call({ action, ...selection });
      const resumption = { action: 'resume-tasks', ...selection } as const;
      while (!(await this.#call(resumption)) && !healed.aborted);
    } else if (action === 'stop-task') await this.#stop();
    else if (action === 'end-leases') await this.#endLeases();
    else await this.#call({ action, ...selection, offset: 0, ...(random.chance(200) && { id: steps.id() }) });
  }

  /** Some requests name an earlier attempt, as that of a slow operator does. */
  async #stop(): Promise<void> {
    const running = [...this.#shared.history.rows.values()].filter(({ state }) => state === 'running');
    if (running.length === 0) return;
    const { id, claim: [token] = [0] } = pick(this.#random, running);
    await this.#call({
      action: 'stop-task',
      table: QUEUE,
      id,
      token: token - Number(this.#random.chance(300)),
    });
  }

  /** The caller may have leases above the chosen one, which then count as granted after the preview. */
  async #endLeases(): Promise<void> {
    const named = [...this.#shared.history.leases.values()].filter(({ caller }) => caller !== undefined);
    if (named.length === 0) return;
    const { id, caller = '' } = pick(this.#random, named);
    await this.#call({ action: 'end-leases', caller, idMax: id, offset: 0 });
  }

  async #look(): Promise<void> {
    const random = this.#random;
    const action = pick(random, ['tasks', 'tasks', 'rows', 'survey', 'workers', 'groups', 'tables'] as const);
    const state = pick(random, ['waiting', 'running', 'dead'] as const);
    const group = random.chance(500) ? pick(random, TASK_GROUPS) : undefined;
    const operation = ['tasks', 'rows', 'survey'].includes(action) ? 'browseState' : 'describeState';
    const request = { action, table: QUEUE, state, group, limit: 3 };
    const answer = await this.#send({ operation, changes: false, arguments: () => ({ request }) }, action);
    if (action !== 'tasks' || answer === null) return;
    for (const task of (answer.value as TaskPage).tasks)
      this.#shared.verdicts.require(
        'tasks-shown',
        task.state === state && (group ?? task.group) === task.group,
        () =>
          `a page of the ${state} tasks of ${group ?? 'all groups'} has the ${task.state} task ${task.id} of ${task.group}`,
      );
  }

  #row(): ImportedTask {
    const { steps } = this.#shared;
    const random = this.#random;
    const payload = steps.job();
    const id = random.chance(300) ? steps.id() : `i${payload.serial}`;
    const { when, ...named } = steps.options(id);
    if (random.chance(500)) return { ...named, id, payload, ...(when !== undefined && { when }) };
    const dueAt = steps.dateMs + random.integer(-DELAY_MS_MAX, DELAY_MS_MAX);
    const state = pick(random, ['waiting', 'waiting', 'running', 'dead'] as const);
    return { ...named, id, payload, state, attempts: random.integer(0, 2), addedAt: dueAt, dueAt, order: 1 };
  }

  /** Resolves after a rest, with true if the call has succeeded. */
  async #call(request: OperatorRequest): Promise<boolean> {
    const items =
      'rows' in request ? request.rows.map((row) => itemOf(encodeRow(row) as Encoded)) : undefined;
    const data = items && Buffer.from(items.join(''), 'latin1');
    const call = { operation: 'correctState', changes: true, arguments: () => ({ request, data }) };
    const answer = await this.#send(call, request.action);
    await sleep(adminSettings(this.#options).clock, this.#random.integer(1, REST_MS_MAX));
    return answer !== null;
  }

  /** Each call has a connection of its own, as a command does. Resolves with null if it has failed. */
  async #send(call: CallPlan, action: string): Promise<{ readonly value: unknown } | null> {
    const settings = adminSettings(this.#options);
    const caller = new GroupCaller(new AdminServers(settings), settings.group, null);
    try {
      return { value: await resultOf(caller.call(call, {})) };
    } catch (error) {
      // A description does not wait for the first activation of a new cluster.
      if (call.operation !== 'describeState' || Object(Object(error).details).reason !== 'not-active')
        this.#shared.verdicts.onError(action, error);
      return null;
    } finally {
      caller.close();
    }
  }
}
