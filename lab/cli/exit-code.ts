export * from '../../cli/exit-code.ts';
