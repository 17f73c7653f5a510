/** The `commandBytesMax` of each node that has set it, for the parts of Kontiki that join calls into one command. */
export const commandLimits = new WeakMap<object, number>();
