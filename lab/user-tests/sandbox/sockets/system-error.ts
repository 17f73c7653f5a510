import { constants } from 'node:os';
import type { Address } from './route.ts';

/** Returns an error with the message and the fields that Node.js gives to a failed system call on a socket. */
export function systemError(code: string, syscall: string, at?: Address): Error {
  const meaning = code === 'EADDRINUSE' ? ': address already in use' : '';
  const where = at === undefined ? '' : ` ${at.host}:${at.port}`;
  return Object.assign(new Error(`${syscall} ${code}${meaning}${where}`), {
    errno: -Reflect.get(constants.errno, code),
    code,
    syscall,
    ...(at && { address: at.host, port: at.port }),
  });
}
