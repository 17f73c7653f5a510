/**
 * A Toxiproxy-compatible TCP proxy that injects latency, bandwidth limits, timeouts and resets, for testing
 * any program.
 *
 * @module kontiki/toxiproxy
 */

export { Refusal } from './refusal.ts';
export { Toxiproxy, type ToxiproxyOptions } from './server.ts';
