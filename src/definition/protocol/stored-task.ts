import type { TaskRow } from '../declaration/task-row.ts';
import { decodeRow, glanceAtRow } from '../tables/row-reader.ts';
import type { Encoded } from '../tables/row-writer.ts';

export const decodeTask = (row: string): TaskRow => decodeRow(row as Encoded) as TaskRow;

/** Returns a task without its payload, whose size then hardly adds to the cost. */
export const glanceAtTask = (row: string): TaskRow => glanceAtRow(row as Encoded, 'payload') as TaskRow;
