import type { RequestOptions } from '../../common/requests/request.ts';

/** The arguments of an admin call for the state machine. The audit log shows `request`, but not `data`. */
export interface OperatorCall {
  readonly request: object;
  readonly data?: Uint8Array | undefined;
  /** Present for an operator with a credential. */
  readonly origin?: { readonly caller: string } | undefined;
}

/** The part of a `NodePlugin` for a state machine whose state an operator can read and correct. */
export interface OperatorHooks {
  /** Answers from one state, which has every command that was acknowledged before. Each value is made in a short step, when it is read. */
  read(asked: OperatorCall, call: { readonly limits: RequestOptions }): Promise<Iterable<unknown>>;
  /** Answers from the state that this replica has, in one short step. The answer has no rows. */
  describe(request: object, call: { readonly maySeeData: boolean }): unknown;
  /** Like `read`, for an answer that takes one short step, and so keeps no state alive. */
  browse(request: object, call: { readonly limits: RequestOptions }): Promise<unknown>;
  /** Resolves with the outcome of the correction's entry, once that is applied. */
  correct(asked: OperatorCall, call: { readonly limits: RequestOptions }): Promise<unknown>;
}
