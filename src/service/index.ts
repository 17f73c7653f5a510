/**
 * One call that starts a member of a cluster in a worker thread, with locks, keys, jobs and SQL.
 *
 * @module kontiki/service
 */

export type { ClusterPin } from '../client/cluster-identity.ts';
export { MemberFailed } from './errors.ts';
export type { ArchiveOptions, MemberModule, ServiceOptions } from './options.ts';
export { serveMember } from './serve-member.ts';
export { type Health, Service, type ServiceEvents, start } from './service.ts';
