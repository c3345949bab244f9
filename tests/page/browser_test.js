// The page in Chromium, beside a cluster that is harmed.
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {after, before, describe, test} from 'node:test';

import {button, fitsScreen, open, shoot, showView} from './browser.js';
import {Cluster, GuardedHub, root, until} from './cluster.js';

const star = join(root, 'models/images/star.jpg');
const RED = '.bad, .lane.offline, .part.left';

describe('A cluster that is harmed', () => {
  const cluster = new Cluster();
  let page;
  before(async () => {
    await cluster.up(3, {HYPS_SHOW_PICTURES: 'true'});
    await cluster.hyps('deploy', join(root, 'models/shapes.onnx'), '--objective', 'throughput');
    page = await open(cluster.url);
  });
  after(() => cluster.stop());

  test('is shown: plan, workers, jobs', async () => {
    await cluster.hyps('infer', star);
    await page.getByText('star.jpg').waitFor();
    await page.getByText(/^star \d+ %$/).first().waitFor();
    for (const name of ['w1', 'w2', 'w3']) await page.locator(`[data-worker=${name}]`).waitFor();
    const partitions = JSON.parse((await cluster.hyps('get', 'partitions', '-o', 'json')).stdout).partitions;
    for (const {partition, worker} of partitions) await page.locator(`[data-holder=${worker}] [data-partition="${partition}"]`).waitFor();
    assert.equal(await page.locator('.part:not(.left)').count(), partitions.length);
    assert.equal(await page.locator(RED).count(), 0);
    await shoot(page, 'cluster');
  });

  test('takes a picture, and shows its answer and timeline; names stay text', async () => {
    const name = '<img src=x onerror="document.title=1">.jpg';
    await page.locator('input[type=file]').setInputFiles({name, mimeType: 'image/jpeg', buffer: readFileSync(star)});
    await page.getByRole('status').getByText(/^star/).waitFor();
    await button(page, 'Timeline').click();
    await page.getByRole('dialog', {name}).locator('.timeline').getByText('ingest').waitFor();
    await button(page, 'Close').click();
    await page.getByRole('button', {name}).waitFor();
    assert.equal(await page.title(), 'hyps');
    await page.locator('input[type=file]').setInputFiles({name: 'no.jpg', mimeType: 'image/jpeg', buffer: Buffer.from('no image')});
    await page.getByRole('status').getByText(/not an image/).waitFor();
    await page.locator('.jobs .failed', {hasText: 'no.jpg'}).getByText(/not an image/).waitFor();
    await button(page, 'Show the last hour').click();
    await page.locator('.chart .axis', {hasText: '60 min ago'}).first().waitFor();
    await shoot(page, 'picture');
  });

  test('shows the latest image from each camera, as its operator allows', async () => {
    const [host, port] = cluster.broker.split(':');
    cluster.start('mosquitto_pub', ['-h', host, '-p', port, '-t', 'hyps/shapes/input/door', '-f', star]);
    await showView(page, 'cameras');
    const shown = page.getByRole('img', {name: 'the latest image from door'});
    await shown.waitFor();
    await until('its pixels', () => shown.evaluate(image => image.naturalWidth > 0));
    await page.locator('.camera').getByText(/last frame .* ago/).waitFor();
    await showView(page, 'cluster');
  });

  test('a killed worker is red and its work elsewhere within a second', async () => {
    const held = name => page.locator(`[data-holder=${name}] .part:not(.left)`).count();
    const victim = await until('a worker with work', async () => {
      for (const name of ['w3', 'w2', 'w1']) if (await held(name) > 0) return name;
    });
    const begin = Date.now();
    cluster.kill(victim);
    await page.locator(`[data-worker=${victim}].offline`).waitFor();
    const red = Date.now() - begin;
    await until('the move', async () => await held(victim) === 0);
    const moved = Date.now() - begin;
    console.log(`${victim} was red after ${red} ms, its work elsewhere after ${moved} ms`);
    await page.locator('.incidents').getByText(new RegExp(`${victim} crashed or was stopped. .*(moved to w\\d|already held)`)).waitFor();
    await shoot(page, 'killed');
    assert.ok(moved < 1000, `${moved} ms`);
  });

  test('opened later through the gateway, it shows cameras and earlier failures', async () => {
    const phone = await open(`${cluster.gatewayUrl}#cameras`, {viewport: {width: 390, height: 800}});
    const {y, width} = await phone.getByRole('img', {name: 'the latest image from door'}).boundingBox();
    assert.ok(y < 300 && width > 350, `${width} px wide, ${y} px down`);
    await assert.rejects(cluster.hyps('camera', 'add', 'porch', `${cluster.gatewayUrl}/missing.jpg`, '--display-name', 'Haustür'), /porch is added/);
    await phone.locator('.camera.failed', {hasText: 'Haustür'}).locator('.bad').waitFor();
    await phone.locator('.head').getByText('1 camera failed').waitFor();
    await phone.locator('.head').getByRole('alert').getByText(/^camera porch: /).waitFor();
    await cluster.hyps('camera', 'remove', 'porch');
    await phone.locator('.head').getByRole('alert').waitFor({state: 'detached'});
    await phone.locator('.camera', {hasText: 'Haustür'}).waitFor({state: 'detached', timeout: 10_000});
    await showView(phone, 'cluster');
    await phone.reload();
    for (const text of [/w\d crashed/, /the camera porch: /]) await phone.locator('.incidents').getByText(text).first().waitFor();
    await phone.locator('.jobs .failed', {hasText: 'no.jpg'}).waitFor();
    assert.deepEqual(phone.faults, []);
    await phone.close();
  });

  test('hub and broker come back, and the page with them', async () => {
    cluster.kill('mosquitto');
    await page.getByRole('alert').getByText('The broker is unreachable').waitFor();
    await page.getByRole('alert').waitFor({state: 'detached'});
    await page.locator('.incidents').getByText(/The broker stopped/).waitFor();
    cluster.kill('hub');
    await page.locator('.head').getByText('hub offline').waitFor();
    await cluster.hyps('infer', star);
    await page.locator('.incidents').getByText(/The hub restarted/).waitFor();
    await page.locator('.head').getByText('hub offline').waitFor({state: 'detached'});
    await page.getByRole('alert').waitFor({state: 'detached'});
  });

  test('on a phone, in the dark, and by keyboard', async () => {
    const phone = await open(`${cluster.url}#cluster`, {viewport: {width: 390, height: 800}, colorScheme: 'dark'});
    await phone.locator('.part').first().waitFor();
    assert.ok(await fitsScreen(phone), 'it is wider than the screen');
    const job = phone.locator('.jobs button').first();
    await job.focus();
    await phone.keyboard.press('Enter');
    await button(phone, 'Close').waitFor();
    await phone.locator('.job .timeline li').first().waitFor();
    await shoot(phone, 'phone');
    assert.deepEqual([...page.faults, ...phone.faults], []);
  });
});

test('Without show_pictures, a camera has a card and a hint', async context => {
  const cluster = new Cluster();
  context.after(() => cluster.stop());
  await cluster.up(3);
  const page = await open(cluster.gatewayUrl);
  await page.getByText('No model is deployed').waitFor();
  await cluster.hyps('deploy', join(root, 'models/shapes.onnx'));
  const [host, port] = cluster.broker.split(':');
  cluster.start('mosquitto_pub', ['-h', host, '-p', port, '-t', 'hyps/shapes/input/door', '-f', star]);
  await showView(page, 'cameras');
  await page.locator('.camera', {hasText: 'door'}).waitFor();
  await page.getByText('HYPS_SHOW_PICTURES=true').waitFor();
  assert.equal(await page.locator(RED).count(), 0, 'a normal deployment is red');
  await page.close();
});

test('Under a sub-path, the page opens its WebSocket there', async context => {
  const cluster = new Cluster();
  context.after(() => cluster.stop());
  await cluster.up(1);
  const page = await open(cluster.gatewayUrl);
  await page.route('**/hyps/**', route => route.continue({url: route.request().url().replace('/hyps/', '/')}));
  await Promise.all([page.waitForEvent('websocket', socket => socket.url().endsWith('/hyps/')), page.goto(new URL('/hyps/', cluster.gatewayUrl).href)]);
  await page.getByText('No model is deployed').waitFor();
  await page.close();
});

test('Windows and second models appear in the plan, results, timeline and events', async context => {
  const cluster = new Cluster();
  context.after(() => cluster.stop());
  await cluster.up(2, {HYPS_SHOW_PICTURES: 'true', HYPS_STORE_EVENT_PICTURES: 'true'}, '--memory', '64M');
  const street = join(cluster.folder, 'street.jpg');
  await cluster.start('ffmpeg', ['-ss', '4', '-i', join(root, 'models/traffic.mp4'), '-frames:v', '1', street]).ended;
  await cluster.hyps('deploy', join(root, 'models/shapes.onnx'));
  await cluster.hyps('deploy', join(root, 'models/traffic.onnx'), '--windows', '2x2', '--then', 'shapes', '--max-crops', '1');
  for (const [name, options] of [['regions', {}], ['regions-phone', {viewport: {width: 390, height: 800}, colorScheme: 'dark'}]]) {
    const page = await open(cluster.gatewayUrl, options);
    await page.getByLabel('Model', {exact: true}).selectOption('traffic');
    await page.locator('.stage', {has: page.locator('[data-partition=windows]')}).getByText('up to 5 tasks per image').waitFor();
    const stages = await page.locator('.stage').evaluateAll(all => all.map(stage => stage.querySelector('.part b').textContent));
    assert.deepEqual(stages, ['decode', 'windows', 'merge', 'shapes', 'result']);
    await page.locator('input[type=file]').setInputFiles(street);
    await page.locator('.sent .objects').getByText(/^(car|person) \d+ % \(shapes: \w+ \d+ %\)$/).waitFor();
    await page.locator('.sent').getByText(/^shapes skipped \d+ objects?, because its limit is 1 crop per image/).waitFor();
    await page.locator('.sent svg').getByText(/^(car|person) · \w+$/).waitFor();
    await shoot(page, name);
    await button(page, 'Timeline').click();
    await page.locator('.timeline').waitFor();
    const tasks = await page.locator('.track span').evaluateAll(bars => bars.map(({title}) => title.split(':')[0]));
    assert.deepEqual([...new Set(tasks)].filter(task => task.includes('[')).sort(), ['shapes[0]', ...[0, 1, 2, 3, 4].map(i => `windows[${i}]`)]);
    assert.ok(await fitsScreen(page), 'it is wider than the screen');
    assert.deepEqual(page.faults, []);
    await page.close();
  }
  await cluster.hyps('camera', 'add', 'road', join(root, 'models/traffic.mp4'), '--model', 'traffic');
  const page = await open(cluster.gatewayUrl);
  await page.locator('.camera svg').getByText(/^(car|person) #\d+ · \w+$/).first().waitFor();
  await shoot(page, 'regions-camera', false);
  await showView(page, 'visits');
  await page.locator('.visit:has(img)').getByText(/^shapes: \w+ \d+ %$/).first().waitFor();
});

describe('Three control nodes', () => {
  const cluster = new Cluster();
  before(() => cluster.up(1, {}, '--control-nodes', '3'));
  after(() => cluster.stop());

  test('are shown, and the page follows the leader', async () => {
    await cluster.hyps('deploy', join(root, 'models/shapes.onnx'));
    const page = await open(cluster.gatewayUrl);
    await page.getByText('c1 leads').waitFor();
    await page.getByText('survives a failure').waitFor();
    const {stdout} = await cluster.hyps('chaos', 'kill', 'leader', '--watch', '1');
    assert.match(stdout, /c1 killed[^]* c[23] was elected as the new leader[^]* 0 failed, 0 wrong/);
    await page.locator('.incidents').getByText(/The hub on c[23] took over/).waitFor();
    await page.getByText(/^c[23] leads$/).waitFor();
    await page.locator('.head').getByText('c1 is offline').waitFor();
    await shoot(page, 'failover');
    assert.deepEqual(page.faults, []);
  });

  test('take actions through the new leader and through a follower', async () => {
    for (const url of cluster.nodeUrls.slice(1)) {
      const reply = await fetch(`${url}/dashboard/undrain`, {method: 'POST', headers: {'Hyps-Login': '{}'}, body: '{"name": "w1"}'});
      assert.match(await reply.text(), /w1 may hold partitions again/);
    }
  });
});

describe('A broker that wants passwords', () => {
  const hub = new GuardedHub();
  before(() => hub.up());
  after(() => hub.stop());

  const enter = async (page, name, password) => {
    await page.getByLabel('Name').fill(name);
    await page.getByLabel('Password').fill(password);
    await page.getByRole('button').click();
  };

  test('is looked at by a guest', async () => {
    const page = await until('the broker', () => open(hub.url).catch(() => null));
    await enter(page, 'guest', 'wrong');
    await page.getByRole('alert').getByText('refuses this name or password').waitFor();
    await shoot(page, 'password');
    await enter(page, 'guest', GuardedHub.PASSWORDS.guest);
    await page.getByText('No model is deployed').waitFor();
    await page.reload();
    await page.getByText('No model is deployed').waitFor();
    await page.getByRole('button', {name: 'Log out'}).click();
    await page.getByLabel('Password').waitFor();
    assert.deepEqual(page.faults, []);
  });

  test('shows nothing to who may not ask', async () => {
    const page = await open(hub.url);
    await enter(page, 'stranger', 'here');
    await page.getByRole('alert').getByText('does not let this user query the hub').waitFor();
    assert.equal(await page.getByText('No model is deployed').count(), 0);
  });
});
