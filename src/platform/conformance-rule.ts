/** Runs one case of a conformance suite. Its failure names the rule, because a runner's summary may show only the message. */
export async function checkRule(rule: string, check: () => Promise<void>): Promise<void> {
  try {
    await check();
  } catch (error) {
    // An error of the tested code may be shared, or frozen, so only an assertion is reworded.
    if (Object(error).code !== 'ERR_ASSERTION') throw error;
    throw Object.assign(error as Error, { message: `broken rule: ${rule}. ${(error as Error).message}` });
  }
}
