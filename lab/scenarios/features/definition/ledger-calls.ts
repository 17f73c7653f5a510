import { CommandFailed, CommandRefused } from '../../../../src/common/errors.ts';
import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { Random } from '../../../../src/platform/random.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { LedgerChecker } from './checked-ledger.ts';
import { type CommandName, defineLedger, ledgerOptions, type Transfer } from './ledger.ts';
import { outcomeOf } from './plain-model.ts';
import { erraticOptions, NEW_COMMAND } from './writes/erratic-ledger.ts';

interface Request {
  readonly name: CommandName;
  readonly input: Transfer;
  readonly idempotencyKey: string | undefined;
}

const NAMES: readonly CommandName[] = ['transfer', 'transfer', 'transfer', 'hold', 'hold', 'cancel', 'reset'];
const ACCOUNTS = 4;
const RECENT_MAX = 12;
const BALLAST_MAX = 100;

/** Draws the calls of the ledger, and checks their outcomes. A third of the commands are retries, through any target. */
export class LedgerCalls {
  readonly #scenario: Scenario;
  readonly #checker: LedgerChecker;
  readonly #random: Random;
  /** The callers always have the latest code, so they also send commands that are not active yet. */
  readonly #ledger: ReturnType<typeof defineLedger>;
  /** This caller first sends the output of its schema, as one from before a changeover does. */
  readonly #converting: ReturnType<typeof defineLedger>;
  readonly #names: readonly string[];
  readonly #recent: Request[] = [];
  /** The lower of the members' two limits, or 0 if the scenario sets none. */
  readonly #weightMax: number;
  readonly #ballast: Pick<Transfer, 'ballast'>;
  #requests = 0;

  constructor(scenario: Scenario, checker: LedgerChecker, random: Random, hasNewCommand = false) {
    this.#scenario = scenario;
    this.#checker = checker;
    this.#random = random;
    this.#weightMax = scenario.cluster.limits.requestWeight ?? 0;
    // An object weighs 96 bytes, so three rows exceed the lower limit. A leader that runs handlers alone would refuse their list.
    const ballast = hasNewCommand ? 0 : Math.min(BALLAST_MAX, Math.floor(this.#weightMax / 240));
    this.#ballast = ballast === 0 ? {} : { ballast };
    const plain = ledgerOptions({ min: 1, max: 3 }, checker.idempotencyMs);
    const latest = hasNewCommand ? erraticOptions(plain, true, { draw: null, bonusOf: () => 0 }) : plain;
    this.#ledger = defineLedger(latest);
    this.#converting = defineLedger({ ...latest, replicate: 'commands', tables: plain.tables });
    this.#names = hasNewCommand ? [...NAMES, NEW_COMMAND] : NAMES;
  }

  /** Makes one call. It rejects only with an error that no fault explains. */
  async make(target: CallTarget, timeoutMs: number): Promise<void> {
    const calls = (this.#random.integer(0, 3) === 0 ? this.#converting : this.#ledger).bind(target);
    try {
      if (this.#random.integer(0, 6) > 0) await this.#propose(calls, timeoutMs);
      else if (this.#weightMax > 0 && this.#random.integer(0, 2) === 0)
        await this.#readBallast(calls.ballast, timeoutMs);
      else await this.#read(calls.account, timeoutMs);
    } catch (error) {
      if (!isExcused(this.#scenario, error)) throw error;
    }
  }

  async #read(account: (id: number, options: object) => Promise<unknown>, timeoutMs: number): Promise<void> {
    const id = this.#random.integer(0, ACCOUNTS);
    const answer = await account(id, { timeoutMs }).catch(refusalOrThrow);
    const found = Object(answer instanceof CommandRefused ? answer.details : answer);
    if (found.id !== id) this.#checker.report(`the query for account ${id} gave ${JSON.stringify(found)}`);
    scramble(found);
  }

  /** An item weighs 12 bytes, and every second member has twice the limit. */
  async #readBallast(
    ballast: (length: number, options: object) => Promise<unknown>,
    timeoutMs: number,
  ): Promise<void> {
    const isHeavy = this.#random.integer(0, 3) === 0;
    await ballast(isHeavy ? Math.ceil(this.#weightMax / 4) : 1, { timeoutMs });
    if (isHeavy) this.#checker.report('a query was answered beyond the weight limit');
  }

  async #propose(
    calls: Record<CommandName, (input: Transfer, options: object) => Promise<unknown>>,
    timeoutMs: number,
  ): Promise<void> {
    const { name, input, idempotencyKey } = this.#draw();
    const answer = await calls[name](input, { idempotencyKey, timeoutMs, forward: true }).catch(
      refusalOrThrow,
    );
    const outcome = outcomeOf(() => {
      if (answer instanceof Error) throw answer;
      return answer;
    });
    this.#checker.onAnswered(input.request, outcome);
    scramble(answer instanceof CommandRefused ? answer.details : answer);
  }

  #draw(): Request {
    const integer = (from: number, to: number): number => this.#random.integer(from, to);
    const earlier = this.#recent[integer(0, RECENT_MAX)];
    if (earlier !== undefined && integer(0, 3) === 0) return earlier;
    const request = ++this.#requests;
    const input = {
      request,
      from: integer(0, ACCOUNTS),
      to: integer(0, ACCOUNTS),
      amount: integer(1, 9),
      ...this.#ballast,
    };
    const name = this.#names[integer(0, this.#names.length)] as CommandName;
    if (integer(0, 4) === 0) return { name, input, idempotencyKey: undefined };
    // A few requests reuse the key of another.
    const keyed = {
      name,
      input,
      idempotencyKey: (integer(0, 15) === 0 && earlier?.idempotencyKey) || `k${request}`,
    };
    this.#recent[request % RECENT_MAX] = keyed;
    return keyed;
  }
}

function refusalOrThrow(error: unknown): CommandRefused | CommandFailed {
  if (error instanceof CommandRefused || error instanceof CommandFailed) return error;
  throw error;
}

/** Changes every number in a value, as a careless caller might. */
function scramble(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  for (const [name, field] of Object.entries(value)) {
    if (typeof field === 'number') Reflect.set(value, name, -7);
    else scramble(field);
  }
}
