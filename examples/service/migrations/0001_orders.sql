-- To change the schema, add a file with the next number. It is applied once all members have it.
CREATE TABLE orders (
  id TEXT PRIMARY KEY,
  item TEXT NOT NULL
);
