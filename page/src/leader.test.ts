import assert from 'node:assert/strict';
import {test} from 'node:test';

import {Brokers} from './leader';

const nodes = ['a', 'b', 'c'].map(name => ({name, host: name, page_port: 8080, state: ''}));
const control = (node: string, leader: string) => ({cluster: 'f0', node, leader, nodes, survives_failure: true, problem: ''});

test('it moves from a follower to the leader, and stays there', () => {
  const brokers = new Brokers('ws://a:32168');
  assert.equal(brokers.follow(control('a', '')), false);
  assert.equal(brokers.follow(control('a', 'c')), true);
  assert.equal(brokers.follow(control('c', 'c')), false);
  assert.equal(brokers.current, 'ws://c:8080/?cluster=f0');
});

test('a session stays with its gateway', () => {
  const brokers = new Brokers('wss://a:32168', true);
  assert.equal(brokers.follow(control('a', 'c')), false);
  assert.equal(brokers.current, 'wss://a:32168');
});

test('a session over HTTP falls back on the other gateways', () => {
  const brokers = new Brokers('ws://a:32168', true);
  brokers.follow(control('a', 'a'));
  assert.equal(brokers.next() && brokers.current, 'ws://b:32168');
});

test('it tries every node after a lost connection', () => {
  const brokers = new Brokers('wss://a:32168');
  assert.equal(brokers.next(), false);
  brokers.follow(control('a', 'a'));
  const tried = nodes.map(() => brokers.next() && brokers.current);
  assert.deepEqual(tried, ['wss://b:32168', 'wss://c:32168', 'wss://a:32168']);
});
