import { gapAdvice } from '../../search/gaps.ts';
import { FaultFound } from '../fault.ts';

/** A result with a part whose content cannot be read, such as a `WeakMap`. */
export interface UnreadableResult {
  /** The function that has returned the result. */
  readonly source: string;
  /** The class of that part. */
  readonly name: string;
}

export function failUnreadable({ source, name }: UnreadableResult): never {
  throw new FaultFound({
    rule: 'The results of two replicas can be compared.',
    kind: 'mistake',
    message: `the result of ${source} has an instance of ${name}, whose content the test cannot read. Return that content as plain data. ${gapAdvice([name])}`,
  });
}
