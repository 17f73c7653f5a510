import { inspect } from 'node:util';
import { InvalidOptions } from '../../common/errors.ts';
import { printableBlock } from '../../platform/printable.ts';
import { cleanValue, typographicQuoteIn } from '../inputs/reader.ts';
import type { ServiceOptions } from '../options.ts';

const SYNONYMS: Readonly<Record<string, string>> = { warning: 'warn', off: 'silent', none: 'silent' };

/** The default logger avoids pino, which is CommonJS and so fails in an ES module that esbuild has bundled. */
export function defaultLogger(): NonNullable<ServiceOptions['logger']> {
  const levels = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'];
  const name = cleanValue(process.env.KONTIKI_LOG_LEVEL).toLowerCase() || 'warn';
  const lowest = levels.indexOf(SYNONYMS[name] ?? name);
  if (lowest < 0)
    throw new InvalidOptions([
      ...typographicQuoteIn({ source: 'KONTIKI_LOG_LEVEL', value: name }),
      `KONTIKI_LOG_LEVEL: expected one of ${levels.join(', ')}`,
    ]);
  const method = (level: string) => (first: unknown, text?: string) => {
    if (levels.indexOf(level) < lowest) return;
    const { group, err } = Object(first);
    const line = `kontiki ${level}${group ? ` (group ${group})` : ''}: ${text ?? first}`;
    process.stderr.write(`${printableBlock(err === undefined ? line : `${line}\n${inspect(err)}`)}\n`);
  };
  return { info: method('info'), warn: method('warn'), error: method('error') };
}
