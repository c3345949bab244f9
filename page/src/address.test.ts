import assert from 'node:assert/strict';
import {test} from 'node:test';

import {addressOf, placeOf} from './address';

const read = (address: string) => placeOf(new URL(address, 'http://hub/'));

test('an address keeps everything that the page shows', () => {
  for (const address of ['', '#cameras', '?model=a&chart=hour#job/j-1', '?camera=door&label=person%2C+a%26b%23&state=rejected&from=1&until=2&before=90-40#visit/7']) {
    assert.equal(addressOf(read(address)), address);
  }
  assert.equal(read('?label=a%26b#visit/7').filter.label, 'a&b');
  assert.equal(read('#visit/7').view, 'visits');
});

test('a damaged address shows what is left of it', () => {
  assert.equal(addressOf(read('?from=soon&until=99999999999999999999&before=x-3-&state=1&chart=pie#visit/1e3')), '?before=3#visits');
  assert.equal(addressOf(read('#nowhere/1')), '');
});

test('any mixture of its parts gives an address that stays as it is', () => {
  const parts = ['?', '&', '#', '/', '=', '%', '-', '0', '7', 'é', ' ', 'job', 'visit', 'model', 'label', 'from', 'before'];
  let seed = 1;
  const part = () => parts[(seed = seed * 48271 % 2147483647) % parts.length];
  for (let i = 0; i < 5000; i++) {
    const once = addressOf(read(`?${Array.from({length: 12}, part).join('')}`));
    assert.equal(addressOf(read(once)), once);
  }
});
