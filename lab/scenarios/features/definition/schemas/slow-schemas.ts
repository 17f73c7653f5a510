import { msgpackCodec } from '../../../../../src/common/codec/command-codec.ts';
import type { Envelope } from '../../../../../src/definition/base/envelope.ts';
import type { DefinedHooks } from '../../../../../src/definition/replica/plugin/internals.ts';
import type { Draft, EvaluationHooks } from '../../../../../src/definition/replica/writes/evaluation.ts';
import { isPromiseLike } from '../../../../../src/platform/promise-like.ts';
import type { LedgerChecker } from '../checked-ledger.ts';
import type { Transfer } from '../ledger.ts';
import { ASYNCHRONOUS_EVERY } from '../writes/ledger-schema.ts';

/** A schema's time is one of this many steps up to `schemas-take`, so that later schemas often finish first. */
const STEPS = 7;
const codec = msgpackCodec<Envelope>();

/**
 * `workload.definition.schemas-take`: makes the asynchronous schemas of one replica take virtual time. Returns its hooks, with a
 * check that a member's first call does not wait unless its own schema is asynchronous.
 */
export function withSlowSchemas(
  { inputs, evaluation }: DefinedHooks,
  checker: LedgerChecker,
): EvaluationHooks {
  const inner = evaluation as EvaluationHooks;
  const { schemaMsMax } = checker;
  if (schemaMsMax === undefined) return inner;
  inputs.surround = (_name, input, validate) => {
    const result = validate();
    if (!isPromiseLike(result) || inputs.waits === null) return result;
    const { request } = input as Transfer;
    const delayMs = (schemaMsMax * (1 + (request % STEPS))) / STEPS;
    return inputs.waits.sleep(delayMs, new AbortController().signal).then(() => result);
  };
  const checked = (draft: Draft): Draft => {
    const prepare = draft.prepare.bind(draft);
    draft.prepare = (member, calls) => {
      const settled = prepare(member, calls);
      if (settled === null) return null;
      const { request } = codec.decode(calls[0] as Uint8Array)[2] as Transfer;
      if (request % ASYNCHRONOUS_EVERY !== 0)
        checker.report(`request ${request} of ${member} waits for the schema of a later call`);
      return settled;
    };
    return draft;
  };
  return { ...inner, draft: (context) => checked(inner.draft(context)) };
}
