import type { Model } from './model.ts';

export type RegisterValue = string | number | null;

export type RegisterInput =
  | { readonly kind: 'read' }
  | { readonly kind: 'write'; readonly value: RegisterValue }
  | { readonly kind: 'cas'; readonly from: RegisterValue; readonly to: RegisterValue };

export type RegisterOutput =
  | { readonly kind: 'value'; readonly value: RegisterValue }
  | { readonly kind: 'written' }
  | { readonly kind: 'refused' };

/** Model of a register with compare-and-set, such as a configuration value or a row. */
export function registerModel(
  initial: RegisterValue = null,
): Model<RegisterValue, RegisterInput, RegisterOutput> {
  return {
    initial,
    step(value, operation) {
      const { input } = operation;
      const output = operation.kind === 'completed' ? operation.output : undefined;
      switch (input.kind) {
        case 'read':
          if (output === undefined) return [value];
          return output.kind === 'value' && output.value === value ? [value] : [];
        case 'write':
          return output === undefined || output.kind === 'written' ? [input.value] : [];
        case 'cas': {
          const applies = value === input.from;
          const response = applies ? 'written' : 'refused';
          if (output !== undefined && output.kind !== response) return [];
          return [applies ? input.to : value];
        }
      }
    },
    identify: (value) => value,
    describe(operation) {
      const { kind, ...values } = operation.input;
      const call = `${kind}(${Object.values(values).join(', ')})`;
      if (operation.kind === 'unknown') return `${call} -> unknown`;
      const { output } = operation;
      return `${call} -> ${output.kind === 'value' ? output.value : output.kind}`;
    },
  };
}
