/**
 * Returns a non-empty description of an error. Connecting to a host name with several addresses fails with an
 * `AggregateError` whose own message is empty, so the messages of its inner errors are used.
 */
export function errorReason(error: Error): string {
  if (error.message !== '') return error.message;
  const causes: unknown[] = error instanceof AggregateError ? error.errors : [];
  const reasons = causes.map((cause) => (cause instanceof Error ? errorReason(cause) : String(cause)));
  if (reasons.length > 0) return [...new Set(reasons)].join('; ');
  return 'code' in error ? String(error.code) : error.name;
}
