/** The default of a node's `commandBytesMax`. No other message is as large as one with such a command. */
export const COMMAND_BYTES_MAX = 16 * 1024 * 1024;

/** Space reserved in each message for data other than entries: ids, and occasionally a configuration. */
export const MESSAGE_OVERHEAD_BYTES = 64 * 1024;
