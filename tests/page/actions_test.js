// The dashboard's actions and camera events, as an operator, as a guest and from other sites.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {readdirSync, readFileSync} from 'node:fs';
import {createServer} from 'node:http';
import {join} from 'node:path';
import {after, before, describe, test} from 'node:test';
import mqtt from 'mqtt';

import {button, fitsScreen, logIn, open, openPanel, PUBLIC_NAME, shoot, showView, submit} from './browser.js';
import {ClosedCluster, Cluster, Machines, root, until} from './cluster.js';

const PHONE = {viewport: {width: 390, height: 800}, colorScheme: 'dark'};
const model = name => join(root, 'models', name);
const hasFocus = locator => locator.evaluate(element => element === document.activeElement);

async function escape(page) {
  await page.keyboard.press('Escape');
  await page.locator('dialog').waitFor({state: 'detached'});
}

describe('A cluster with logins and roles', () => {
  const cluster = Machines.NAMES ? new Machines() : new ClosedCluster();
  const [worker] = cluster.workers;
  const clip = join(cluster.models, 'traffic.mp4');
  const cameras = () => cluster.json('camera', 'list');
  const isDraining = async id => (await cluster.json('get', 'workers')).workers.find(one => one.id === id).draining;
  let page;

  before(async () => {
    await cluster.up();
    page = await logIn(cluster, 'alice');
  });
  after(() => cluster.stop());

  test('an operator deploys a model, and learns what is wrong with a bad file', async () => {
    const panel = await openPanel(page, 'Deploy model');
    for (const [name, reason] of [['notes.txt', /exactly one \.onnx/], ['broken.onnx', /broken\.onnx/]]) {
      await panel.getByLabel('Files').setInputFiles({name, mimeType: 'text/plain', buffer: Buffer.from('no model')});
      await button(panel, 'Deploy').click();
      await panel.getByRole('alert').getByText(reason).waitFor();
    }
    await shoot(page, 'deploy', false);
    await panel.getByLabel('Files').setInputFiles(readdirSync(model('')).filter(name => /^traffic\.(onnx|yaml|labels)/.test(name)).map(model));
    await panel.getByLabel('Name').fill('street');
    await panel.getByLabel('Preprocessing').selectOption('clip');
    await button(panel, 'Deploy').click();
    await panel.getByRole('alert').getByText('would override “Preprocessing” clip').waitFor();
    await panel.getByLabel('Preprocessing').selectOption('');
    await submit(panel, 'Deploy', 'street is ready');
    assert.match((await cluster.hyps('export')).stdout, /fast: true/);
  });

  test('an operator adds a camera, whose objects get tracks', async () => {
    const panel = await openPanel(page, 'Add camera');
    await panel.getByLabel('Name', {exact: true}).fill('road');
    await panel.getByLabel('Address').fill('ftp://camera');
    await panel.getByLabel('Frames per second').fill('5');
    await button(panel, 'Add').click();
    await panel.getByRole('alert').getByText('the address must be').waitFor();
    await shoot(page, 'add-camera', false);
    await panel.getByLabel('Address').fill(clip);
    if (Machines.NAMES) await panel.getByLabel('Gateway').selectOption(cluster.gateway);
    await submit(panel, 'Add', 'road is added');
    await page.locator('.camera.online svg').getByText(/^(car|person) #\d+$/).first().waitFor();
  });

  test('an operator draws a zone and a line, and the camera keeps its address', async () => {
    const panel = await openPanel(page, 'Zones and lines of road');
    const canvas = panel.locator('.canvas');
    await canvas.getByRole('img').waitFor();
    const at = async (x, y) => {
      const box = await canvas.boundingBox();
      return [box.x + x * box.width, box.y + y * box.height];
    };
    const click = async (...points) => {
      for (const point of points) await page.mouse.click(...await at(...point));
    };
    await button(panel, 'Add zone').click();
    await panel.getByLabel('Zone', {exact: true}).fill('street');
    await click([0.02, 0.1], [0.98, 0.1]);
    await button(panel, 'Save').click();
    await panel.getByRole('alert').getByText(/'street' needs at least three points/).waitFor();
    await click([0.98, 0.98], [0.5, 0.5]);
    await button(panel, 'Undo point').click();
    await click([0.02, 0.98]);
    await button(panel, 'Add line').click();
    await click([0.5, 0.05], [0.3, 0.5]);
    await page.mouse.down();
    await page.mouse.move(...await at(0.5, 0.95));
    await page.mouse.up();
    await button(panel, 'Add mask').click();
    await click([0.005, 0.005], [0.2, 0.005], [0.005, 0.2]);
    await shoot(page, 'zones', false);
    await submit(panel, 'Save', 'road');

    const [{zones, lines, masks, only, url, fps}] = await cameras();
    const rounded = points => points.flat().map(fraction => Number(fraction.toFixed(2)));
    assert.deepEqual(rounded(zones.street), [0.02, 0.1, 0.98, 0.1, 0.98, 0.98, 0.02, 0.98]);
    assert.deepEqual(rounded(lines.line1), [0.5, 0.05, 0.5, 0.95]);
    assert.deepEqual(rounded(masks.mask1), [0, 0, 0.2, 0, 0, 0.2]);
    assert.deepEqual(only, ['animal', 'person', 'vehicle']);
    assert.deepEqual([url, fps], [clip, 5]);
    for (const shape of ['.zone', '.line', '.mask']) await page.locator(`.camera ${shape}`).waitFor({state: 'attached'});
  });

  test('a guest sees visits with their images, opens one, and filters them', async () => {
    const phone = await logIn(cluster, 'guest', PHONE);
    await showView(phone, 'visits');
    const visits = phone.locator('.visit');
    const ended = visits.filter({hasText: /line1: (left|right)/}).filter({hasText: /\d\ss/}).first();
    await ended.getByRole('img').click();
    const panel = phone.getByRole('dialog');
    await panel.getByText(/crossed line1, going (left|right)/).waitFor();
    await panel.locator('.path polyline').waitFor({state: 'attached'});
    assert.ok((await panel.getByRole('img').boundingBox()).width > 300);
    assert.ok(await fitsScreen(phone));
    await shoot(phone, 'visit-phone', false);
    await escape(phone);
    await shoot(phone, 'visits-phone');

    await phone.locator('summary', {hasText: 'Filters'}).click();
    const filters = phone.getByRole('search');
    const none = phone.getByText(/No visit matches these filters|has the label 'zebra'/);
    await filters.getByLabel('Camera').selectOption('road');
    for (const [filter, excluding, including] of [['From', '2099-01-01T00:00', '2001-01-01T00:00'],
                                                  ['Until', '2001-01-01T00:00', '2099-01-01T00:00'], ['Labels', 'zebra', 'car']]) {
      await filters.getByLabel(filter, {exact: true}).fill(excluding);
      await none.waitFor();
      await filters.getByLabel(filter, {exact: true}).fill(including);
      await visits.first().waitFor();
    }
    assert.deepEqual(new Set(await visits.locator('b').allInnerTexts()), new Set(['car']));
    await filters.getByLabel('Labels').fill('Car, person');
    await visits.locator('b', {hasText: 'person'}).first().waitFor();
    await button(filters, 'Last hour').click();
    assert.equal(await filters.getByLabel('Until').inputValue(), '');
    await phone.locator('.chart', {hasText: 'line1 at road, per hour'}).getByText(/\d car/).last().waitFor({state: 'attached'});
    const [download] = await Promise.all([phone.waitForEvent('download'), button(phone, 'Download CSV').click()]);
    assert.match(readFileSync(await download.path(), 'utf8'), /count\r\n[\d-]+ \d\d:00,"road","line1","(car|person)","(left|right)",\d+\r\n/);

    await cluster.hyps('camera', 'add', 'unplugged', `${cluster.gatewayUrl}/missing.jpg`, '--no-wait');
    await filters.getByLabel('Camera').selectOption('unplugged');
    await none.waitFor();
    assert.deepEqual(phone.faults, []);
    await phone.close();
  });

  test('an operator changes one setting, and the camera keeps the others and its one card', async () => {
    const road = async () => (await cameras()).find(({name}) => name === 'road');
    const before = await road();
    for (const name of ['second', 'large']) await cluster.hyps('deploy', join(cluster.models, 'traffic.onnx'), '--name', name);
    const panel = await openPanel(page, 'Settings of road');
    await panel.getByLabel('Model').selectOption('second');
    await panel.getByLabel('Recheck').selectOption('large');
    await shoot(page, 'settings', false);
    await submit(panel, 'Save', 'road is changed: model, recheck');
    await page.locator('.camera', {hasText: 'second'}).getByText(/rechecks per minute.* [1-9]\d* confirmed/).waitFor();
    assert.equal(await page.locator('.camera', {hasText: 'road'}).count(), 1);
    const after = await road();
    for (const key of ['url', 'zones', 'lines', 'masks', 'only', 'fps']) assert.deepEqual(after[key], before[key]);
    await showView(page, 'visits');
    await until('a visit that was rechecked', async () => {
      await page.locator('.visit button').first().click();
      const text = await page.getByRole('dialog').innerText();
      await escape(page);
      return text.includes('large confirmed it');
    });

    await submit(await openPanel(page, 'Turn off road'), 'Turn off', 'road is changed: enabled');
    await page.locator('.camera.off').waitFor();
    await submit(await openPanel(page, 'Turn on road'), 'Turn on', 'road is changed: enabled');
    await page.locator('.camera.online').waitFor();
  });

  test('older visits are a page away', async () => {
    const copies = ['a', 'b', 'c', 'd'];
    for (const name of copies) await cluster.hyps('camera', 'add', name, clip, '--model', 'street', '--on', cluster.gateway, '--no-wait');
    await showView(page, 'visits');
    const first = async () => Number(await page.locator('.visit').first().getAttribute('data-sequence'));
    const older = page.locator('button[aria-disabled=false]', {hasText: 'Older'});
    await older.waitFor({timeout: 90_000});
    for (const name of copies) await cluster.hyps('camera', 'remove', name);
    const newest = await first();
    await older.click();
    await until('the older page', async () => await first() < newest);
    await button(page, 'Newer').click();
    await until('the first page', async () => await first() >= newest);
  });

  test('an operator types a name as people write it', async () => {
    const panel = await openPanel(page, 'Add camera');
    await panel.getByLabel('Name', {exact: true}).fill('Front Door');
    await panel.getByLabel('Address').fill(`${cluster.gatewayUrl}/missing.jpg`);
    await submit(panel, 'Add', 'front-door is added');
    await submit(await openPanel(page, 'Remove Front Door'), 'Remove', 'front-door is removed');
  });

  test('a guest can change nothing, and is told why', async () => {
    const phone = await logIn(cluster, 'guest', PHONE);
    for (const name of ['Add camera', 'Settings of road', 'Turn off road', 'Remove road', 'Deploy model', `Drain ${worker}`, 'Zones and lines of road']) {
      const panel = await openPanel(phone, name);
      await panel.getByRole('note').getByText('log in as an operator').waitFor();
      assert.equal(await panel.locator('.primary').count(), 0);
      assert.ok(await fitsScreen(phone), name);
      await shoot(phone, `guest-${name.split(' ')[0].toLowerCase()}`, false);
      if (name.startsWith('Zones')) await panel.getByText(/^hyps camera edit road --zone street=\S+ --line line1=\S+ --mask mask1=\S+$/).waitFor();
      await escape(phone);
    }
    const statuses = await phone.evaluate(async () => {
      const headers = {'Hyps-Login': sessionStorage.getItem('hyps-user')};
      const post = async action => (await fetch(`dashboard/${action}`, {method: 'POST', headers, body: '{"name": "road"}'})).status;
      return [await post('add-camera'), await post('set-camera'), await post('edit-camera'), await post('remove-camera'), await post('deploy'), await post('drain')];
    });
    assert.deepEqual(statuses, [403, 403, 403, 403, 403, 403]);
    await phone.close();
  });

  test('keyboard focus survives updates, and Escape closes a panel', async () => {
    const jobsDone = async () => parseInt(await page.getByText(/jobs done/).innerText());
    const waitForJobs = async count => {
      const target = await jobsDone() + count;
      await until('more jobs', async () => await jobsDone() >= target);
    };
    await showView(page, 'cluster');
    await page.keyboard.press('Tab');
    const job = await page.evaluateHandle(() => {
      document.querySelector('.jobs li:last-child button').focus();
      return document.activeElement;
    });
    await waitForJobs(5);
    assert.ok(await hasFocus(job));
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').locator('.timeline').waitFor();
    await waitForJobs(2);
    await escape(page);
    assert.ok(await hasFocus(job));

    await showView(page, 'cameras');
    await button(page, 'Add camera').press('Enter');
    const name = page.getByRole('dialog').getByLabel('Name', {exact: true});
    await name.waitFor();
    await page.keyboard.type('ro');
    await waitForJobs(2);
    await page.keyboard.type('ad');
    assert.equal(await name.inputValue(), 'road');
    await page.getByText('The camera road exists').waitFor();
    await escape(page);
    assert.ok(await hasFocus(button(page, 'Add camera')));
  });

  test('an operator drains a worker, and resumes it', async () => {
    await submit(await openPanel(page, `Drain ${worker}`), 'Drain', `${worker} holds nothing`);
    assert.equal(await isDraining(worker), true);
    await submit(await openPanel(page, `Resume ${worker}`), 'Resume', `${worker} may hold partitions again`);
    assert.equal(await isDraining(worker), false);
  });

  test('an operator removes cameras', async () => {
    for (const name of ['unplugged', 'road']) await submit(await openPanel(page, `Remove ${name}`), 'Remove', `${name} is removed`);
    await page.getByText('There are no cameras yet').waitFor();
    assert.deepEqual(await cameras(), []);
    assert.deepEqual(page.faults, []);
  });

  test('only an operator can draw a checkpoint', {skip: Boolean(Machines.NAMES)}, async () => {
    const [{job}] = await cluster.json('infer', model('images/star.jpg'), '--model', 'street', '--keep-outputs');
    for (const [name, outcome] of [['alice', 'canvas'], ['guest', '.warning:has-text("operator")']]) {
      const own = await logIn(cluster, name, {url: `${cluster.gatewayUrl}#job/${job}`});
      await own.getByRole('button', {name: /^Draw v/}).first().click();
      await own.locator('.checkpoints').locator(outcome).first().waitFor();
      await own.close();
    }
  });
});

describe('An open cluster', {skip: Boolean(Machines.NAMES)}, () => {
  const cluster = new Cluster();
  const otherSite = createServer((_, reply) => reply.setHeader('Content-Type', 'text/html').end(`<iframe src="${cluster.gatewayUrl}" width=900 height=700>`));
  const isDraining = async () => JSON.parse((await cluster.hyps('get', 'workers', '-o', 'json')).stdout).workers[0].draining;
  before(async () => {
    await cluster.up(1, {HYPS_LOOPBACK_ONLY: 'false'});
    await once(otherSite.listen(0, '127.0.0.1'), 'listening');
  });
  after(() => {
    otherSite.close();
    return cluster.stop();
  });

  test('refuses another site’s requests and WebSockets, and offers no action in its frame', async () => {
    const page = await open(`http://127.0.0.1:${otherSite.address().port}`);
    const outcomes = await page.evaluate(async url => {
      const post = options => fetch(`${url}/dashboard/drain`, {method: 'POST', body: '{"name": "w1"}', ...options}).then(reply => reply.type, () => 'blocked');
      const socket = new Promise(resolve => Object.assign(new WebSocket(url.replace('http', 'ws'), 'mqtt'),
                                                          {onopen: () => resolve('open'), onerror: () => resolve('blocked')}));
      return [await post({headers: {'Hyps-Login': '{}'}}), await post({mode: 'no-cors'}), await socket];
    }, cluster.gatewayUrl);
    assert.deepEqual(outcomes, ['blocked', 'opaque', 'blocked']);
    const panel = await openPanel(page.frameLocator('iframe'), 'Drain w1');
    await panel.getByText('open it in its own tab').waitFor();
    assert.equal(await button(panel, 'Drain').count(), 0);
    assert.equal(await isDraining(), false);
    await page.close();
  });

  test('takes no command from another site through either port', async t => {
    const program = await mqtt.connectAsync(`mqtt://${cluster.broker}`);
    t.after(() => program.endAsync(true));
    const recorded = [];
    program.on('message', (topic, payload) => recorded.push([topic, [...payload]]));
    await program.subscribeAsync(['hyps/c/+/out', 'hyps/c/+/+/out']);
    await cluster.hyps('drain', 'w1');
    await program.unsubscribeAsync(['hyps/c/+/out', 'hyps/c/+/+/out']);
    await cluster.hyps('drain', 'w1', '--undo');

    const page = await open(`http://127.0.0.1:${otherSite.address().port}`);
    await page.addScriptTag({url: `${cluster.url}/mqtt.js`});
    const replay = url => page.evaluate(async ([address, messages]) => {
      const client = await window.mqtt.connectAsync(address, {protocolVersion: 5, reconnectPeriod: 0}, false).catch(() => undefined);
      if (!client) return ['no connection'];
      const send = ([topic, bytes]) => client.publishAsync(topic, new Uint8Array(bytes), {qos: 1}).then(() => 'sent', error => error.message);
      return [...new Set(await Promise.all(messages.map(send)))];
    }, [url.replace('http', 'ws'), recorded]);
    assert.deepEqual(await replay(cluster.gatewayUrl), ['no connection']);
    assert.deepEqual(await replay(cluster.url), ['no connection']);
    assert.equal(await isDraining(), false);
    await page.close();

    // The same messages do drain the worker when they arrive on the MQTT port.
    for (const [topic, bytes] of recorded) await program.publishAsync(topic, Buffer.from(bytes), {qos: 1});
    await until('the replayed command', isDraining);
    await cluster.hyps('drain', 'w1', '--undo');
  });

  test('under a public name, names the setting that allows it', async () => {
    const page = await open(cluster.gatewayUrl.replace('127.0.0.1', PUBLIC_NAME));
    await page.getByRole('alert').getByText('dashboard_origins').waitFor();
    const statuses = await page.evaluate(() => Promise.all([fetch('v2'), fetch('v1/vision/custom/list', {method: 'POST'})].map(async reply => (await reply).status)));
    assert.deepEqual(statuses, [403, 403]);
    await page.close();
  });

  test('on the broker’s port, points to the gateway', async () => {
    const page = await open(cluster.url);
    const panel = await openPanel(page, 'Drain w1');
    await panel.getByRole('link', {name: 'http://127.0.0.1:32168'}).waitFor();
    await panel.getByText('hyps drain w1').waitFor();
    await shoot(page, 'no-gateway', false);
    await page.close();
  });

  test('says that it is open, and needs no login for an action', async () => {
    const page = await open(cluster.gatewayUrl);
    await page.getByText(/This cluster is open.*To close it/).waitFor();
    await shoot(page, 'open');
    await button(page, 'Dismiss').first().click();
    await page.getByText(/This cluster is open/).waitFor({state: 'detached'});
    await submit(await openPanel(page, 'Drain w1'), 'Drain', 'w1 holds nothing');
    assert.equal(await isDraining(), true);
  });
});
