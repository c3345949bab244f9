import assert from 'node:assert/strict';
import {test} from 'node:test';

import {linesOf} from './incidents';

test('returns that come together share a line, and hide no failure', () => {
  const back = (name: string, unix_ms: number) => ({unix_ms, text: `${name} is back`, failure: false});
  const lines = linesOf([back('w3', 900_000), back('w2', 9000), back('w1', 8000), {unix_ms: 7000, text: 'w1 is offline', failure: true}, back('w1', 6000)]);
  assert.deepEqual(lines.map(({text}) => text), ['w3 is back', 'w1 is back; w2 is back', 'w1 is offline', 'w1 is back']);
});
