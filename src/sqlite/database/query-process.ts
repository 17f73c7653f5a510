// The program of a query process.
import { endWithParent } from '../../platform/node-processes.ts';
import { answerQueries } from './answer-queries.ts';
import { loadDriver } from './driver-module.ts';
import type { WireStatement } from './protocol.ts';

const [driver = '', path = '', timeoutMs] = process.argv.slice(2);
const answer = answerQueries(loadDriver(driver)(path));

endWithParent(Number(timeoutMs) + 1000);
process.on('message', (statements: readonly WireStatement[]) => process.send?.(answer(statements)));
process.send?.('ready');
