// The process that runs one case. Its arguments are the name of the case and a scratch directory.
import { LIMIT_CASES } from './cases.ts';

const [name = '', directory = ''] = process.argv.slice(2);
process.once('disconnect', () => process.exit(1));
await LIMIT_CASES[name]?.run(directory);
process.exit(0);
