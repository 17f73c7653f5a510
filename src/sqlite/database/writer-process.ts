// The entry point of the process that writes a database.
import { nodeParent } from '../../platform/system/node-parent.ts';
import { loadDriver } from './driver-module.ts';
import type { Reply } from './writer/messages.ts';
import { serveWriter } from './writer/serve-writer.ts';

const parent = nodeParent();
process.on('warning', ({ name, message }) => {
  if (name === 'KontikiWarning') void parent.send(['warning', 0, message] satisfies Reply);
});
serveWriter(parent, loadDriver, {});
