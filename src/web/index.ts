/**
 * The server's side of a web application: one service for each process, and a query's results as server-sent events.
 *
 * @module kontiki/web
 */

export { eventStream, sendEventStream } from './event-stream.ts';
export type { EventStreamOptions } from './query-events.ts';
export type { SharedServiceOptions } from './service-run.ts';
export { type SharedService, sharedService } from './shared-service.ts';
