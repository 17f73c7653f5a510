/** Something that `npm run wine` needs is missing. The message says what to do. */
export class SetupError extends Error {}
