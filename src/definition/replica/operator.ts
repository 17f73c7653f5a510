import { CommandRefused } from '../../common/errors.ts';
import type { RequestOptions } from '../../common/requests/request.ts';
import type { OperatorHooks } from '../../node/base/operator.ts';
import type { PluginNode } from '../../node/runtime/plugin.ts';
import type { EvaluationHooks } from '../writes/evaluation.ts';
import { tokenFor } from './writes/correction-tokens.ts';

/** Answers `kontiki rows`. */
export function operatorHooks(
  evaluation: EvaluationHooks | undefined,
  { reads, queue, settings }: PluginNode,
): OperatorHooks {
  // The mode is checked within the read, because a replica that replays its log may not have reached the activation.
  const whenActive = <Result>(
    limits: RequestOptions,
    work: (hooks: EvaluationHooks) => Result,
  ): Promise<Result> =>
    reads.inspect(() => {
      if (evaluation?.isActive()) return work(evaluation);
      const step = evaluation
        ? '`kontiki status` shows the next step'
        : `The code of ${settings.id} has \`replicate: 'commands'\``;
      throw new CommandRefused(
        `this needs \`replicate: 'writes'\`, which is not active. ${step} (docs/reference/definitions.md)`,
        { reason: 'not-active' },
      );
    }, limits);
  return {
    read: (asked, call) => whenActive(call.limits, (hooks) => hooks.inspect(asked)),
    async correct(asked, call) {
      const token = await whenActive(call.limits, () => tokenFor(asked));
      // A correction may be what ends an overload, but an import must wait. A follower refuses it, because a token cannot be forwarded.
      const priority = Object(asked.request).action === 'import' ? 'normal' : 'high';
      return queue.proposeEncoded(token, { ...call.limits, forward: false, priority });
    },
  };
}
