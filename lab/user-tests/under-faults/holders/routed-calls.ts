import * as fc from 'fast-check';
import { type Envelope, originOf, withOrigin } from '../../../../src/definition/base/envelope.ts';
import type { Origin } from '../../../../src/definition/base/origin.ts';
import type { Plan } from '../../../../src/definition/declaration/plan.ts';
import type { DefinedHooks } from '../../../../src/definition/replica/plugin/internals.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { printedAsCall, printingOriginIf } from '../../search/print.ts';
import {
  andThen,
  DeferredCall,
  fromCurrentCaller,
  markAsOld,
  resolveCall,
  type Situation,
} from '../calls/drawn-call.ts';
import { drawnValuesOf, noteDrawnInput } from '../calls/drawn-inputs.ts';
import { internalsOf } from '../instance/untyped-machine.ts';
import { follow } from './holder-calls.ts';
import { drawRoute, type Route } from './routes.ts';

/** A drawn command that goes through a task or a lease, or gives way to a call of their holder. */
class RoutedCall extends DeferredCall {
  readonly direct: unknown;
  readonly route: Route;
  readonly #showsOrigin: () => boolean;

  constructor(direct: unknown, route: Route, showsOrigin: () => boolean) {
    const [, name, input] = Array.isArray(direct) ? direct : [];
    const isDeferred = direct instanceof DeferredCall;
    const source = { option: `commands.${name}`, name, onResolved() {} };
    super(isDeferred ? direct.source : source, isDeferred ? direct.input : input, () => direct);
    this.direct = direct;
    this.route = route;
    this.#showsOrigin = showsOrigin;
    noteDrawnInput(this, source.name, drawnValuesOf(direct), [route]);
  }

  override resolve(situation: Situation): unknown {
    const { direct } = this;
    const caller = Array.isArray(direct) ? originOf(direct as unknown as Envelope).caller : undefined;
    const defined = internalsOf(situation.machine) as DefinedHooks;
    const routed = follow(this.route, defined, situation.dateMs, caller);
    if (routed !== null && 'call' in routed) return this.made(this.#shown(routed.call));
    return andThen(resolveCall(direct, situation), (call) => {
      if (!Array.isArray(call)) return call;
      const current = fromCurrentCaller(call);
      const fenced = this.#through(call, routed?.origin);
      if (current !== call)
        markAsOld(fenced, Array.isArray(current) ? this.#through(current, routed?.origin) : current);
      return this.made(fenced);
    });
  }

  /** Returns a copy even without a fence, because other routes may share the direct call. */
  #through(given: readonly unknown[], fence: Origin | undefined): Envelope {
    const call = given as unknown as Envelope;
    if (fence === undefined) return this.#shown([...call] as Envelope);
    return this.#shown(withOrigin(call, { user: originOf(call).user, ...fence }, fence.caller));
  }

  #shown(call: Envelope): Envelope {
    return printingOriginIf(this.#showsOrigin, printedAsCall(call));
  }
}

/** Gives routes to the commands of a definition with a queue or with `leaseEnded`. Like an origin, a route takes no number from fast-check. */
export class RoutedCalls extends fc.Arbitrary<unknown> {
  readonly #commands: fc.Arbitrary<unknown>;
  readonly #plan: Plan;
  readonly #completed: ReadonlySet<string>;
  readonly #showsOrigin: () => boolean;

  constructor(
    commands: fc.Arbitrary<unknown>,
    plan: Plan,
    completed: ReadonlySet<string>,
    showsOrigin: () => boolean,
  ) {
    super();
    this.#commands = commands;
    this.#plan = plan;
    this.#completed = completed;
    this.#showsOrigin = showsOrigin;
  }

  generate(source: fc.Random, biasFactor: number | undefined): fc.Value<unknown> {
    const random = SimulatedRandom.fromSeed(source.clone().nextInt(0, 2 ** 31 - 1)).stream('route');
    return this.#routed(
      this.#commands.generate(source, biasFactor),
      drawRoute(this.#plan, this.#completed, random),
    );
  }

  canShrinkWithoutContext(value: unknown): value is unknown {
    return this.#commands.canShrinkWithoutContext(value instanceof RoutedCall ? value.direct : value);
  }

  /** A direct call is simpler than any route. */
  *shrink(value: unknown, context: unknown): Generator<fc.Value<unknown>> {
    const { direct, route } = value instanceof RoutedCall ? value : { direct: value, route: null };
    if (route !== null) yield new fc.Value(direct, context);
    for (const smaller of this.#commands.shrink(direct, context)) yield this.#routed(smaller, route);
  }

  #routed(direct: fc.Value<unknown>, route: Route | null): fc.Value<unknown> {
    if (route === null) return direct;
    return new fc.Value(new RoutedCall(direct.value, route, this.#showsOrigin), direct.context);
  }
}
