import { inspect } from 'node:util';
import { InvalidOptions } from '../../common/errors.ts';
import type { ServiceOptions } from '../options.ts';

/** The default logger avoids pino, which is CommonJS and so fails in an ES module that esbuild has bundled. */
export function defaultLogger(): NonNullable<ServiceOptions['logger']> {
  const levels = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'];
  const lowest = levels.indexOf(process.env.KONTIKI_LOG_LEVEL?.trim() || 'warn');
  if (lowest < 0) throw new InvalidOptions([`KONTIKI_LOG_LEVEL: expected one of ${levels.join(', ')}`]);
  const method = (level: string) => (first: unknown, text?: string) => {
    if (levels.indexOf(level) < lowest) return;
    const { group, err } = Object(first);
    const line = `kontiki ${level}${group ? ` (group ${group})` : ''}: ${text ?? first}`;
    process.stderr.write(`${line}\n${err === undefined ? '' : `${inspect(err)}\n`}`);
  };
  return { info: method('info'), warn: method('warn'), error: method('error') };
}
