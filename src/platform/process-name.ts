import { hostname } from 'node:os';

/** Returns the host name and the process id, as in `web-1:4711`. */
export const processName = (): string => `${hostname().slice(0, 64)}:${process.pid}`;
