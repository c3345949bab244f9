// The drawing of the network: a photo that crosses it, a hub that falls silent, and the tabs beside it.
import assert from 'node:assert/strict';
import {join} from 'node:path';
import {after, before, describe, test} from 'node:test';

import {button, dropPhoto, fitsScreen, open, shadesOf, shoot} from './browser.js';
import {Cluster, root} from './cluster.js';
import {star, stream} from './stream.js';

const shapes = join(root, 'models/shapes.onnx');
const resultOn = page => page.locator('.photo').getByRole('status').getByText(/^star \d+ %$/);

// Notes what travels over the drawing, and which partitions it has passed, in the order of their appearance.
const watchJourney = page => page.evaluateHandle(() => {
  const seen = new Set();
  new MutationObserver(() => {
    for (const {dataset, parentElement} of document.querySelectorAll('.part.passed')) seen.add(`${dataset.partition} on ${parentElement.dataset.holder}`);
    if (document.querySelector('.traveller img')) seen.add('photo');
    if (document.querySelector('.traveller canvas')) seen.add('feature map');
    if (document.querySelector('.photo .answer')) seen.add('result');
  }).observe(document.body, {subtree: true, childList: true, attributes: true});
  return seen;
});

describe('A split model with pictures', () => {
  const cluster = new Cluster();
  let page;
  before(async () => {
    await cluster.up(3, {HYPS_SHOW_PICTURES: 'true'});
    await cluster.hyps('deploy', shapes);
    page = await open(cluster.gatewayUrl);
  });
  after(() => cluster.stop());

  test('names its partitions by their layers', async () => {
    await page.locator('.part').getByText(/^layers 1–\d+$/).first().waitFor();
    for (const name of ['conv1', 'fc1']) await page.locator('.stage-head').getByRole('heading', {name}).first().waitFor();
  });

  test('shows a dropped photo’s feature maps on their way, and then its result', async () => {
    const journey = await watchJourney(page);
    await dropPhoto(page, star);
    await resultOn(page).waitFor();
    const seen = await journey.evaluate(set => [...set]);
    assert.deepEqual(seen.filter(one => !one.includes(' on ')), ['photo', 'feature map', 'result']);
    assert.match(seen[1], /^ingest on /);
    assert.ok(seen.indexOf('feature map') < seen.findIndex(one => one.startsWith('report on ')));
    await page.locator('.maps:empty').first().waitFor({state: 'detached'});
    assert.ok(await shadesOf(page.locator('.maps canvas').first()) > 2);
    assert.equal(await page.locator('.traveller, .hint.warning').count(), 0);
    assert.equal(await page.getByText('Pictures are off').count(), 0);
    await shoot(page, 'journey');

    await button(page, 'Timeline').click();
    const {stdout} = await cluster.hyps('describe', 'job', page.url().split('#job/')[1], '-o', 'json');
    const stored = JSON.parse(stdout).spans.filter(({outcome}) => outcome === 'stored').map(({partition, worker}) => `${partition} on ${worker}`);
    assert.deepEqual(seen.filter(one => one.includes(' on ')).sort(), stored.sort());
    await button(page, 'Close').click();
  });

  test('does so without motion on a phone that asks for none', async () => {
    const phone = await open(cluster.gatewayUrl, {viewport: {width: 390, height: 800}, reducedMotion: 'reduce'});
    const journey = await watchJourney(phone);
    await dropPhoto(phone, star);
    await resultOn(phone).waitFor();
    await phone.locator('.maps canvas').first().waitFor();
    assert.equal(await journey.evaluate(set => set.has('photo') || set.has('feature map')), false);
    assert.ok(await fitsScreen(phone));
    await shoot(phone, 'journey-phone');
    assert.deepEqual(phone.faults, []);
    await phone.close();
  });

  test('does so on the broker’s port too', async () => {
    const other = await open(cluster.url, {reducedMotion: 'reduce'});
    await dropPhoto(other, star);
    await resultOn(other).waitFor();
    await other.locator('.maps canvas').first().waitFor();
    await other.close();
  });

  test('shows no live figures while the hub is frozen, and an incident afterwards', async context => {
    context.after(await stream(cluster, 2));
    const live = ['.summary', '.chart', '.jobs', '.wire.active', '.facts:has-text("load")', '.facts:has-text("running")', '.lane:is(.ready, .busy)'];
    for (const selector of live) await page.locator(selector).first().waitFor({state: 'attached'});
    process.kill(cluster.pids.hub, 'SIGSTOP');
    try {
      await page.getByRole('alert').getByText('the hub is not responding').waitFor();
      await page.locator('.lane', {hasText: 'Hub'}).getByText('✕ silent').waitFor();
      for (const selector of live) assert.equal(await page.locator(selector).count(), 0, selector);
      await shoot(page, 'silent');
    } finally {
      process.kill(cluster.pids.hub, 'SIGCONT');
    }
    await page.locator('.incidents').getByText(/The hub was frozen/).waitFor();
    for (const selector of ['.incidents', '.chart']) assert.equal(await page.locator(selector).count(), 1, selector);
    assert.deepEqual(page.faults, []);
  });
});

describe('A cluster without pictures or cameras', () => {
  const cluster = new Cluster();
  const tabsOf = page => page.getByRole('navigation').getByRole('link').allTextContents();
  before(async () => {
    await cluster.up(3);
    await cluster.hyps('deploy', shapes);
  });
  after(() => cluster.stop());

  test('says how to turn pictures on, and still gives the result', async () => {
    const page = await open(cluster.gatewayUrl);
    await page.getByText(/Pictures are off.*HYPS_SHOW_PICTURES=true/).waitFor();
    await dropPhoto(page, star);
    await resultOn(page).waitFor();
    assert.equal(await page.locator('canvas, .hint.warning').count(), 0);
    await shoot(page, 'pictures-off');
    assert.deepEqual(page.faults, []);
    await page.close();
  });

  test('has the camera tabs on request, and at their addresses', async () => {
    const page = await open(cluster.gatewayUrl);
    await page.locator('.network').waitFor();
    assert.deepEqual(await tabsOf(page), ['cluster']);
    await button(page, 'Show camera tabs').click();
    await page.getByRole('link', {name: 'cameras'}).click();
    await page.getByText('There are no cameras yet').waitFor();
    await page.close();
    for (const [address, view] of [['cameras', 'cameras'], ['visits', 'visits'], ['visit/1', 'visits']]) {
      const linked = await open(`${cluster.gatewayUrl}#${address}`);
      await linked.locator('nav [aria-current]', {hasText: view}).waitFor();
      await linked.getByRole('region', {name: view}).waitFor();
      await linked.close();
    }
  });

  test('gets the camera tabs with its first camera', async () => {
    const page = await open(cluster.gatewayUrl);
    await button(page, 'Show camera tabs').waitFor();
    await cluster.hyps('camera', 'add', 'porch', `${cluster.gatewayUrl}/missing.jpg`, '--no-wait');
    await button(page, 'Show camera tabs').waitFor({state: 'detached'});
    assert.deepEqual(await tabsOf(page), ['cluster', 'cameras', 'visits']);
    await page.close();
  });
});
