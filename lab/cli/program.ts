// The compatibility tests, which must not be edited, import the command line from this folder.
export * from '../../cli/program.ts';
