// An operator retries, deletes, pauses, resumes and imports tasks through the admin API, as `kontiki tasks` and `kontiki rows` do.
import { type AdminOptions, adminSettings } from '../../../../src/client/admin/admin-options.ts';
import { AdminServers, resultOf } from '../../../../src/client/admin/admin-servers.ts';
import { GroupCaller } from '../../../../src/client/admin/group-caller.ts';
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
    const { steps, healed } = this.#shared;
    const random = this.#random;
    while (!healed.aborted) {
      const action = pick(random, [
        'retry-tasks',
        'retry-tasks',
        'delete-tasks',
        'pause-tasks',
        'import',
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
      } else
        await this.#call({ action, ...selection, offset: 0, ...(random.chance(200) && { id: steps.id() }) });
    }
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

  /** Each call has a connection of its own, as a command does. Resolves after a rest, with true if the call has succeeded. */
  async #call(request: OperatorRequest): Promise<boolean> {
    const settings = adminSettings(this.#options);
    const caller = new GroupCaller(new AdminServers(settings), settings.group, null);
    const items =
      'rows' in request ? request.rows.map((row) => itemOf(encodeRow(row) as Encoded)) : undefined;
    const data = items && Buffer.from(items.join(''), 'latin1');
    const call = { operation: 'correctState', changes: true, arguments: () => ({ request, data }) };
    const hasSucceeded = await resultOf(caller.call(call, {})).then(
      () => true,
      (error: unknown) => {
        this.#shared.verdicts.onError(request.action, error);
        return false;
      },
    );
    caller.close();
    await sleep(settings.clock, this.#random.integer(1, REST_MS_MAX));
    return hasSucceeded;
  }
}
