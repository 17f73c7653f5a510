/** The options of the SQL database, which the server and the test share. */
export const sql = { migrations: new URL('migrations', import.meta.url) };
