import js from '@eslint/js';
import globals from 'globals';

export default [
  { ignores: ['static/vendor'] },
  js.configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    rules: {
      eqeqeq: 'error',
      'prefer-const': 'error',
      'max-len': ['error', 120],
      'max-lines': ['error', 400],
      'max-lines-per-function': ['error', 70],
      'no-restricted-properties': ['error', { property: 'innerHTML' }, { property: 'insertAdjacentHTML' }],
    },
  },
  { files: ['test/**', 'tools/**'], languageOptions: { globals: globals.node } },
];
