import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageFolder } from '../../package.ts';

/**
 * The browser script that renders the timeline. `npm run build` bundles `lab/report/viewer` into this file.
 */
const file = join(packageFolder, 'dist', 'lab', 'report', 'viewer.js');

export function viewerScript(): string {
  // An inline script ends at the first `</script`, even inside a string literal.
  return readFileSync(file, 'utf8').replaceAll('</script', '<\\/script');
}
