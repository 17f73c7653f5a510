import { type TestContext, vi } from 'vitest';

export const isWindows = process.platform === 'win32';

/** Skips the rest of a test on Windows. The reason is printed at the end of the test run. */
export function skipOnWindows({ skip }: Pick<TestContext, 'skip'>, reason: string): void {
  skip(isWindows, `not run on Windows: ${reason}`);
}

/** The variable from which `os.tmpdir()` takes the temporary directory. */
export const temporaryDirectoryVariable = isWindows ? 'TEMP' : 'TMPDIR';

/** Makes `body` see another value of `process.platform`, for code that only chooses a message or a fault by it. */
export async function onPlatform<T>(platform: NodeJS.Platform, body: () => T | Promise<T>): Promise<T> {
  const spy = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);
  try {
    return await body();
  } finally {
    spy.mockRestore();
  }
}
