import type { HostHeartbeatBody } from '../../../src/host/host-heartbeat.ts';

/** Encodes the body of a host heartbeat as release 0.1.0 does, without line breaks. */
export function plainHeartbeatBody({ led, followed }: HostHeartbeatBody): Uint8Array {
  const lists = [led, followed].map((groups) =>
    [...groups].map(([group, { term, index }]) => [group, term, index]),
  );
  return Buffer.from(JSON.stringify(lists));
}
