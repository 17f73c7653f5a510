import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { SetupError } from './setup-error.ts';

/** The outputs of the build. They are copied, because the `cmd.exe` of Wine 8 skips a nested `npm run build`. */
const BUILT = ['dist', 'docs/playground.html'];

/**
 * Makes `copy` a copy of the working tree at `root`, with the packages for Windows. The compiler and the test
 * runner have native parts, so they cannot share the `node_modules` of this system.
 *
 * @param windowsNpm - Runs npm under Wine in the copy, and returns its exit code.
 */
export async function updateWindowsCheckout(
  root: string,
  copy: string,
  windowsNpm: (args: readonly string[]) => Promise<number>,
): Promise<void> {
  copyWorkingTree(root, copy);
  const lockFile = fs.readFileSync(join(copy, 'package-lock.json'));
  const installed = join(copy, 'node_modules', '.installed-from');
  if (fs.existsSync(installed) && lockFile.equals(fs.readFileSync(installed))) return;
  console.log(`Installing the packages for Windows into ${copy}`);
  const install = ['ci', '--os=win32', '--cpu=x64', '--ignore-scripts', '--no-bin-links', '--no-audit'];
  // Only the npm of Windows creates the `.cmd` files through which scripts start programs such as `tsc`.
  const isInstalled =
    spawnSync('npm', install, { cwd: copy, stdio: 'inherit' }).status === 0 &&
    (await windowsNpm(['rebuild', '--ignore-scripts'])) === 0;
  if (!isInstalled) throw new SetupError(`The packages for Windows could not be installed into ${copy}.`);
  fs.writeFileSync(installed, lockFile);
}

function copyWorkingTree(root: string, copy: string): void {
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const names = execFileSync('git', list, { cwd: root, encoding: 'utf8' }).split('\0').slice(0, -1);
  fs.mkdirSync(copy, { recursive: true });
  for (const name of fs.readdirSync(copy)) {
    if (name !== 'node_modules') fs.rmSync(join(copy, name), { recursive: true });
  }
  // Git also lists files that were deleted but not staged.
  for (const name of names.filter((one) => fs.existsSync(join(root, one)))) {
    fs.mkdirSync(dirname(join(copy, name)), { recursive: true });
    fs.copyFileSync(join(root, name), join(copy, name));
  }
  for (const name of BUILT) fs.cpSync(join(root, name), join(copy, name), { recursive: true });
}
