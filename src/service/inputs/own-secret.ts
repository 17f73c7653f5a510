// Every user of a machine can reach its loopback, so a standalone member without other credentials makes a secret for itself.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { InvalidOptions } from '../../common/errors.ts';
import { protectFolder } from '../../platform/files/own-folder.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { aSecret, newSecret } from '../../transport/tcp/tls/secret.ts';

/** The path of the secret inside a member's directory, with slashes. */
export const OWN_SECRET_FILE = 'standalone/secret';

/** Returns the secret of the last start, so that running clients reconnect. A file that a crash has left incomplete is replaced. */
export function ownSecret(directory: string): string {
  const path = join(directory, OWN_SECRET_FILE);
  protectFolder(dirname(path));
  try {
    const stored = existsSync(path) ? readFileSync(path, 'utf8') : null;
    // The directory is not locked yet, so another first start must not replace a new file.
    const flag = stored === null ? 'wx' : 'w';
    if (aSecret(path, stored).length > 0) writeFileSync(path, `${newSecret()}\n`, { flag, mode: 0o600 });
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new InvalidOptions([
      `directory: cannot keep the secret of this standalone member in ${path}: ${messageOf(error)}. ` +
        'Let this user read and write that file, or set KONTIKI_SECRET',
    ]);
  }
}
