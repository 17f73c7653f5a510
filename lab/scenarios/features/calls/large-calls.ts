import type { RequestOptions } from '../../../../src/common/requests/request.ts';
import { type ExternalClient, hasExternalClients } from '../../../worlds/workload/external-clients.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import { hasPadding, paddingOf } from '../../../worlds/workload/kv.ts';
import type { Caller } from './caller.ts';
import { readErrors, sessionErrors } from './request-calls.ts';

/**
 * The transport sends payloads above 16 KiB as separate pieces. The two largest sizes exceed the small
 * `commandBytesMax` and `frameBytesMax` that the fuzzer sets.
 */
const sizes = [16_000, 16_300, 16_384, 17_000, 17_000, 32_000, 40_000, 100_000];
/** Large calls are rare, so that they do not saturate the network. A weight limit refuses many, so it doubles this share. */
const LARGE_PER_MILLE = 400;

/** Sends a large command or asks for a large answer, on a replica or through a new external client. */
export async function large(caller: Caller): Promise<void> {
  const { scenario, clients, connect } = caller.options;
  const limitsWeight = scenario.cluster.limits.requestWeight !== undefined;
  if (!caller.chance(limitsWeight ? 2 * LARGE_PER_MILLE : LARGE_PER_MILLE)) return;
  const call = clients.nextCall();
  const bytes = caller.pick(sizes);
  const { timeoutMs } = scenario.workload;
  const send = async (to: Omit<ExternalClient, 'close'>, options: RequestOptions): Promise<KvResult> => {
    if (call.kind !== 'read') return to.propose({ ...call, padding: paddingOf(call.value, bytes) }, options);
    const { padding, ...answer }: KvResult & { padding?: Uint8Array } = await to.read(
      { ...call, paddingBytes: bytes },
      options,
    );
    if (padding?.length !== bytes || !hasPadding(bytes, padding))
      caller.report('outcome-is-true', `an answer of ${bytes} bytes did not arrive intact`);
    return answer;
  };
  const contract = {
    name: `a large ${call.kind}`,
    errors: call.kind === 'read' ? readErrors : sessionErrors,
    endsWithinMs: timeoutMs,
  };
  if (!hasExternalClients(scenario.workload) || caller.chance(300)) {
    const options = { timeoutMs, ...(call.kind === 'read' ? {} : { forward: true }) };
    await caller.record(call, () =>
      caller.call(limitsWeight ? caller.anyMember() : caller.mostlyLeader(), contract, (node) =>
        send(node, options),
      ),
    );
    return;
  }
  const client = connect(clients.newClientNumber());
  await caller.record(call, () => caller.callClient(contract, () => send(client, { timeoutMs })));
  await client.close();
}

/** The time for one attempt. The answer needs many round trips if the socket buffers are small. */
const ATTEMPT_MS = 4_000;

/** Called when the faults end. Checks that a client that keeps reading gets a large answer. */
export async function awaitLargeAnswer(caller: Caller): Promise<void> {
  const { scenario, clients, connect } = caller.options;
  if (!hasExternalClients(scenario.workload)) return;
  const withinMs = scenario.expect.recoveryWithinMs;
  const endsAtMs = caller.nowMs + withinMs;
  const client = connect(clients.newClientNumber());
  // Each byte of an answer weighs one and a half.
  const paddingBytes = Math.min(17_000, Math.floor((scenario.cluster.limits.requestWeight ?? Infinity) / 2));
  const query = { kind: 'read', key: '', paddingBytes } as const;
  const contract = { name: 'a large read', errors: readErrors };
  for (;;) {
    const ending = await caller.callClient(contract, () => client.read(query, { timeoutMs: ATTEMPT_MS }));
    caller.examines('serves-own-callers');
    if ('value' in ending) break;
    if (caller.nowMs >= endsAtMs) {
      const message = `no large answer reached a client within ${withinMs} ms after the faults: ${ending.error}`;
      caller.report('serves-own-callers', message);
      break;
    }
    await caller.sleep(scenario.cluster.heartbeatMs);
  }
  await client.close();
}
