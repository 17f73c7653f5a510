import type { IncomingMessage, ServerResponse } from 'node:http';
import type { MembershipOptions, RequestedChange } from 'kontiki';
import { z } from 'zod';
import type { KvNode } from './http-addresses.ts';
import { BadRequest, readBody, sendJson, sendMethodNotAllowed } from './http-message.ts';

const BODY_BYTES_MAX = 64 * 1024;

const name = z.string().min(1);
const newcomer = {
  address: name.optional(),
  incarnation: name.optional(),
  metadata: z.record(z.string(), z.string()).optional(),
};
const changeSchema = z
  .strictObject({
    add: z
      .array(z.strictObject({ id: name, ...newcomer, role: z.enum(['voter', 'learner']).optional() }))
      .optional(),
    promote: z.array(name).optional(),
    demote: z.array(name).optional(),
    remove: z.array(name).optional(),
    replace: z
      .array(z.strictObject({ id: name, by: z.strictObject({ id: name, ...newcomer }).optional() }))
      .optional(),
    update: z
      .array(z.strictObject({ id: name, address: newcomer.address, metadata: newcomer.metadata }))
      .optional(),
  })
  .refine((change) => Object.keys(change).length > 0, {
    error: 'expected at least one of add, promote, demote, remove, replace, update',
  });

/**
 * Handles the membership routes:
 *
 * - `GET /members` returns the configuration, the change in progress, and the replicas that have asked to
 *   join.
 * - `POST /members` makes a change. The body is the argument of `changeMembership`.
 * - `DELETE /members/:id` removes one member.
 *
 * `POST` and `DELETE` respond with the new configuration once it is in effect. With `?expected=`, the change
 * is made only if the current configuration has that id. `?timeoutMs=` limits how long the request waits.
 */
export async function handleMembers(
  node: KvNode,
  request: IncomingMessage,
  response: ServerResponse,
  route: { readonly id: string | null; readonly parameters: URLSearchParams },
): Promise<void> {
  const change = await parseChange(request, route.id);
  if (change === null) {
    if (route.id !== null) sendMethodNotAllowed(response, request.method, 'DELETE');
    else if (request.method !== 'GET') sendMethodNotAllowed(response, request.method, 'GET, POST');
    else {
      const { leader, configuration, change: activeChange, newcomers, quorum } = node.status();
      sendJson(response, 200, { leader, configuration, change: activeChange, newcomers, quorum });
    }
    return;
  }
  sendJson(response, 200, await node.changeMembership(change, parseOptions(route.parameters)));
}

/** Returns the membership change that the request asks for, or null if it asks for none. */
async function parseChange(request: IncomingMessage, id: string | null): Promise<RequestedChange | null> {
  if (id !== null) return request.method === 'DELETE' ? { remove: [id] } : null;
  if (request.method !== 'POST') return null;
  const body = await readBody(request, BODY_BYTES_MAX);
  let parsed: unknown;
  try {
    parsed = JSON.parse(body);
  } catch {
    throw new BadRequest(400, 'expected JSON such as {"add":[{"id":"n4"}]}');
  }
  const checked = changeSchema.safeParse(parsed);
  if (!checked.success) throw new BadRequest(400, z.prettifyError(checked.error));
  // The schema's type allows properties that are `undefined`, but parsed JSON never has any, so the cast is
  // safe.
  return checked.data as RequestedChange;
}

function parseOptions(parameters: URLSearchParams): MembershipOptions {
  const expected = parameters.get('expected');
  const timeout = parameters.get('timeoutMs');
  const timeoutMs = Number(timeout);
  if (timeout !== null && !(Number.isSafeInteger(timeoutMs) && timeoutMs > 0)) {
    throw new BadRequest(400, `timeoutMs: expected a positive integer, found ${JSON.stringify(timeout)}`);
  }
  return { ...(expected === null ? {} : { expected }), ...(timeout === null ? {} : { timeoutMs }) };
}
