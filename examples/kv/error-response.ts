import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  InvariantViolation,
  KontikiError,
  MembershipAborted,
  MembershipRefused,
  NotLeader,
  Overloaded,
} from 'kontiki';
import type { HttpAddresses } from './http-addresses.ts';
import { BadRequest, sendJson } from './http-message.ts';

/**
 * Sends the HTTP response for a failed request. The status code shows the client whether to follow a
 * redirect, retry or give up.
 */
export function sendError(
  request: IncomingMessage,
  response: ServerResponse,
  error: unknown,
  addresses: HttpAddresses,
): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const leaderId = leaderHintOf(error);
  // Only a refusal is written for the caller. Any other text can have paths, addresses or data, and belongs in the log.
  const isRefusal = error instanceof BadRequest || error instanceof MembershipRefused;
  const body = { error: isRefusal ? error.message : 'the request has failed', code: codeOf(error) };
  if (!isRefusal && leaderId === undefined && !(error instanceof Overloaded))
    console.error(`a request has failed: ${error}`);
  if (leaderId !== undefined) {
    const address = leaderId === null ? null : addresses.of(leaderId);
    if (address !== null) response.setHeader('location', `http://${address}${request.url}`);
    else response.setHeader('retry-after', '1');
    sendJson(response, address === null ? 503 : 307, { ...body, leader: leaderId });
  } else if (error instanceof BadRequest) {
    sendJson(response, error.status, body);
  } else if (error instanceof MembershipRefused) {
    sendJson(response, 409, { ...body, reason: error.reason });
  } else if (error instanceof MembershipAborted) {
    sendJson(response, 409, { ...body, reason: 'aborted' });
  } else if (error instanceof Overloaded) {
    sendJson(response, 429, body);
  } else if (error instanceof KontikiError || error instanceof InvariantViolation) {
    // 504 means that the request may still take effect. 503 means that it definitely will not.
    const outcomeUnknown = error instanceof KontikiError && !error.outcomeKnown;
    response.setHeader('retry-after', '1');
    sendJson(response, outcomeUnknown ? 504 : 503, body);
  } else {
    sendJson(response, 500, body);
  }
}

/**
 * For a "not the leader" error, returns the leader's id, or null if no leader is known. Returns undefined for
 * any other error.
 */
function leaderHintOf(error: unknown): string | null | undefined {
  const isNotLeader =
    error instanceof NotLeader || (error instanceof MembershipRefused && error.reason === 'not-leader');
  return isNotLeader ? (error.leader?.id ?? null) : undefined;
}

function codeOf(error: unknown): string | undefined {
  return error instanceof KontikiError ? error.code : undefined;
}
