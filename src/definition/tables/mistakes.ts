// The errors for a use of a table that would silently give a wrong result. They are failures and not refusals: the remedy is a
// deploy, so they must show in the leader's log, and must not use up an idempotency key. No message shows a key, because a caller
// may have no right to see it.

export function undefinedBound(table: string, bound: string): TypeError {
  return new TypeError(
    `${table}.${bound} is undefined, so it would select every row. Require the value in the schema. If the bound is optional, ` +
      `leave it out, as in { ...(value !== undefined && { ${bound}: value }) }`,
  );
}

export function textAsPrefix(table: string): TypeError {
  return new TypeError(
    `${table}.prefix is a string, but must be a list of whole parts, as in { prefix: [owner] }. To find first letters, ` +
      "write { from: letters, to: letters + '\\u{10ffff}' }",
  );
}

export function optionsAfterRange(table: string): TypeError {
  return new TypeError(
    `${table} got options after a range, and would ignore them. Put them into the range, as in { prefix, limit }`,
  );
}

export function unreadableIndex(table: string, index: string): string {
  return (
    `the index ${table}.${index} cannot be read, because it throws for a stored row, gives it an invalid key such as a date, ` +
    'or gives it two keys. Deploy an index that depends only on the row, converts a date or a boolean with Number(), and ' +
    'returns undefined for a row that it cannot take'
  );
}

/** @param name - The table, or the table and its index. */
export function mistypedKey(name: string): TypeError {
  return new TypeError(
    `${name} has this key only with another type, as the number 42 differs from the text '42'. Convert the key with Number() or String(), or in ` +
      'its schema. If the stored keys have the wrong type, convert them in a migration',
  );
}

export function changedKey(table: string): TypeError {
  return new TypeError(
    `the key function of ${table} gives a stored row another key than it was stored under, so this call would miss, repeat or ` +
      'replace that row. Go back to the earlier function, or let a migration delete each row under its earlier key and put it again',
  );
}
