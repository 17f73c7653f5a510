/**
 * The server's side of a web application: one service for each process, and the results of queries as server-sent events.
 *
 * @module kontiki/web
 */

export { eventStream, sendEventStream } from './event-stream.ts';
export type { EventStreamOptions } from './event-writer.ts';
export { liveEndpoint, sendLiveEndpoint } from './live-endpoint.ts';
export type { SharedServiceOptions } from './service-run.ts';
export { type SharedService, sharedService } from './shared-service.ts';
