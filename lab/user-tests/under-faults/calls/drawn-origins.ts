// Draws the caller and the user of each call of a definition. The draws take no number from fast-check's generator, and a failure
// shows them only once a handler has read one. So they change nothing in the test of a definition that ignores who has called.
import * as fc from 'fast-check';
import { isUserName, type Origin, USER_LENGTH_MAX } from '../../../../src/definition/base/origin.ts';
import type { Handler, Plan } from '../../../../src/definition/declaration/plan.ts';
import type { Definition } from '../../../../src/definition/define.ts';
import { CALLER_NAME } from '../../../../src/platform/grants.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { DefinitionUnderFaultsOptions } from '../options.ts';

type Names = readonly (string | null)[];
export type OriginOptions = Pick<DefinitionUnderFaultsOptions<Definition>, 'callers' | 'users'>;

const CALLERS: Names = [null, 'web', 'worker'];
const USERS: Names = [null, 'ann', 'bob'];

export function originProblems({ callers, users }: Readonly<Record<string, unknown>>): string[] {
  const problemsOf = (
    option: string,
    names: unknown,
    isName: (name: string) => boolean,
    what: string,
  ): string[] => {
    const isValid = (name: unknown): boolean => name === null || (typeof name === 'string' && isName(name));
    if (names === undefined || (Array.isArray(names) && names.length > 0 && [...names].every(isValid)))
      return [];
    return [`${option}: expected a list with at least one item, each null or ${what}`];
  };
  return [
    ...problemsOf('callers', callers, (name) => CALLER_NAME.test(name), 'the name of a credential'),
    ...problemsOf('users', users, isUserName, `a name of 1 to ${USER_LENGTH_MAX} characters`),
  ];
}

export class DrawnOrigins extends fc.Arbitrary<Origin> {
  /** Whether the options have replaced a default list. */
  readonly isChosen: boolean;
  readonly #callers: Names;
  readonly #users: Names;
  /** All commands of a state machine get the same `meta`. */
  readonly #copies = new WeakMap<object, object>();
  #isRead = false;

  constructor({ callers, users }: OriginOptions) {
    super();
    this.isChosen = callers !== undefined || users !== undefined;
    this.#callers = callers ?? CALLERS;
    this.#users = users ?? USERS;
  }

  /** Whether a handler has read `meta.caller` or `meta.user`. */
  readonly isRead = (): boolean => this.#isRead;

  /** The lines for a test in which a handler has refused every call, perhaps because it expects other names. */
  get advice(): string[] {
    if (!this.#isRead) return [];
    const [callers, users] = [this.#callers, this.#users].map((names) => JSON.stringify(names));
    return [
      `The calls had the callers ${callers} and the users ${users}. The options callers and users name others`,
    ];
  }

  generate(source: fc.Random): fc.Value<Origin> {
    const random = SimulatedRandom.fromSeed(source.clone().nextInt(0, 2 ** 31 - 1)).stream('origin');
    const pick = (names: Names): string | null => names[random.integer(0, names.length)] ?? null;
    const [caller, user] = [pick(this.#callers), pick(this.#users)];
    return new fc.Value({ ...(caller !== null && { caller }), ...(user !== null && { user }) }, undefined);
  }

  canShrinkWithoutContext(_value: unknown): _value is Origin {
    return true;
  }

  /** No name is simpler than another. */
  shrink(): IteratorObject<fc.Value<Origin>> {
    return Iterator.from([]);
  }

  /** Returns a `create` for the definition, whose handlers report their reads of the origin. */
  watching({ create }: Definition, plan: Plan): Definition['create'] {
    const watched: Plan = {
      ...plan,
      commands: new Map(
        Array.from(plan.commands, ([name, one]) => [name, { ...one, run: this.#watch(one.run) }]),
      ),
      queries: new Map(Array.from(plan.queries, ([name, run]) => [name, this.#watch(run)])),
    };
    // The definition may come from another copy of Kontiki, which has a class of its own.
    const Machine = create().constructor as new (plan: Plan) => ReturnType<Definition['create']>;
    return () => new Machine(watched);
  }

  #watch(handler: Handler): Handler {
    return (tables, input, meta) =>
      handler(
        tables,
        input,
        this.#isRead ? meta : this.#copies.getOrInsertComputed(meta as object, (one) => this.#reporting(one)),
      );
  }

  /** Returns a copy of `meta`. A proxy would fail a handler that clones it. */
  #reporting(meta: object): object {
    const reporting = (field: keyof Origin): PropertyDescriptor => ({
      enumerable: true,
      get: () => {
        this.#isRead = true;
        return Reflect.get(meta, field);
      },
    });
    const fields = {
      ...Object.getOwnPropertyDescriptors(meta),
      caller: reporting('caller'),
      user: reporting('user'),
    };
    return Object.freeze(Object.defineProperties({}, fields));
  }
}

/** A definition that replays commands refuses a command with an origin. */
export const WITHOUT_ORIGIN: fc.Arbitrary<Origin> = new DrawnOrigins({ callers: [null], users: [null] });
