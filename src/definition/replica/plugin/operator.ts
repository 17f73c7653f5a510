import { CommandRefused } from '../../../common/errors.ts';
import type { RequestOptions } from '../../../common/requests/request.ts';
import type { OperatorHooks } from '../../../node/base/operator.ts';
import type { PluginNode } from '../../../node/runtime/plugin.ts';
import { sleep } from '../../../platform/timer.ts';
import type { Descriptions, Pages, RequestOf } from '../../protocol/inspection.ts';
import { describe } from '../admin/descriptions.ts';
import { browse } from '../admin/pages.ts';
import type { EvaluationHooks } from '../writes/evaluation.ts';
import type { DefinedHooks } from './internals.ts';
import { tokenFor } from './leader/correction-tokens.ts';

const NOT_YET = Symbol('not yet');

/**
 * Answers `kontiki rows` and `kontiki tasks`.
 *
 * @param isActivating - Whether commands are waiting for an activation, as the first ones of a new cluster do.
 */
export function operatorHooks(
  { evaluation, tables }: DefinedHooks,
  { reads, queue, settings, clock }: PluginNode,
  isActivating: () => boolean,
): OperatorHooks {
  const notActive = (): CommandRefused => {
    const step = evaluation
      ? '`kontiki status` shows the next step'
      : `The code of ${settings.id} has \`replicate: 'commands'\``;
    return new CommandRefused(
      `this needs \`replicate: 'writes'\`, which is not active. ${step} (docs/reference/definitions.md)`,
      { reason: 'not-active' },
    );
  };
  /** Waits for an activation for half of the timeout at most, so that the operator gets the reason instead of a timeout. */
  async function whenActive<Result>(
    limits: RequestOptions,
    work: (hooks: EvaluationHooks) => Result,
  ): Promise<Result> {
    const givesUpAt = clock.now() + (limits.timeoutMs ?? queue.limits.timeoutMs) / 2;
    // The mode is checked within the read, because a replica that replays its log may not have reached the activation.
    const attempt = (): Result | typeof NOT_YET => {
      if (evaluation?.isActive()) return work(evaluation);
      if (evaluation !== undefined && isActivating() && clock.now() < givesUpAt) return NOT_YET;
      throw notActive();
    };
    for (;;) {
      const result = await reads.inspect(attempt, limits);
      if (result !== NOT_YET) return result;
      await sleep(clock, settings.raft.heartbeatIntervalMs, limits.signal);
    }
  }
  return {
    read: (asked, call) => whenActive(call.limits, (hooks) => hooks.inspect(asked)),
    describe(request, { maySeeData }) {
      if (!evaluation?.isActive()) throw notActive();
      return describe(tables, request as RequestOf<Descriptions>, { dateMs: clock.wall(), maySeeData });
    },
    browse: (request, call) =>
      whenActive(call.limits, () => browse(tables, request as RequestOf<Pages>, clock.wall())),
    async correct(asked, call) {
      const token = await whenActive(call.limits, () => tokenFor(asked));
      // A correction may be what ends an overload, but an import, an undo or a retry of tasks must wait. A follower refuses it, because a
      // token cannot be forwarded.
      const priority = ['import', 'undo', 'retry-tasks'].includes(Object(asked.request).action)
        ? 'normal'
        : 'high';
      return queue.proposeEncoded(token, { ...call.limits, forward: false, priority });
    },
  };
}
