/** This mark replaces a text for the grant `admin:status`, so that an answer keeps its form, and `kontiki status` all of its notes. */
export const WITHHELD = '[needs admin:read]';
