// The dashboard loses nothing that its user has given it, and shows no picture for too long.
import assert from 'node:assert/strict';
import {copyFileSync, mkdirSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {after, before, describe, test} from 'node:test';

import {button, fitsScreen, open, openPanel, shoot, showView, submit} from './browser.js';
import {Cluster, root, until} from './cluster.js';

const model = name => join(root, 'models', name);

// Only a drop from outside the page can hold a folder.
async function dropPaths(page, files) {
  const {x, y} = await page.locator('.photo').boundingBox();
  const session = await page.context().newCDPSession(page);
  for (const type of ['dragEnter', 'dragOver', 'drop']) {
    await session.send('Input.dispatchDragEvent', {type, x: x + 20, y: y + 20, data: {items: [], files, dragOperationsMask: 1}});
  }
}

describe('The dashboard', () => {
  const cluster = new Cluster();
  const json = async (...words) => JSON.parse((await cluster.hyps(...words, '-o', 'json')).stdout);
  const road = async () => (await json('camera', 'list')).find(({name}) => name === 'road');
  const counts = async () => (await cluster.hyps('get', 'counts', '-o', 'csv')).stdout;
  const addRoad = (...words) => cluster.hyps('camera', 'add', 'road', model('traffic.mp4'), '--model', 'traffic', ...words);
  let page;

  before(async () => {
    await cluster.up(1, {HYPS_SHOW_PICTURES: 'true', HYPS_STORE_EVENT_PICTURES: 'true'}, '--memory', '64M');
    await cluster.hyps('deploy', model('shapes.onnx'));
    page = await open(cluster.gatewayUrl);
  });
  after(() => cluster.stop());

  test('gives each dropped photo its result, also those in a folder', async () => {
    const star = model('images/star.jpg');
    const album = join(cluster.folder, 'album');
    mkdirSync(join(album, 'inner/empty'), {recursive: true});
    for (const name of ['1', '2', '3', '4', 'inner/5', '.hidden']) copyFileSync(star, join(album, `${name}.jpg`));
    for (const name of ['notes.txt', 'broken.jpg']) writeFileSync(join(album, name), 'no photo');

    await dropPaths(page, [star, join(album, '1.jpg')]);
    await page.getByText('2 of 2 photos finished').waitFor();
    await dropPaths(page, [album]);
    await page.getByText('6 of 6 photos finished, 1 failed').waitFor();
    assert.equal(await page.locator('.photos span', {hasText: /^star/}).count(), 5);
    await button(page, 'album/inner/5.jpg').click();
    await page.locator('.photo').getByText(/^star/).waitFor();
    await shoot(page, 'photos');
    await page.setViewportSize({width: 390, height: 800});
    assert.ok(await fitsScreen(page));
    await page.setViewportSize({width: 1280, height: 900});

    await dropPaths(page, [join(album, 'inner/empty')]);
    await page.locator('.photo').getByText('The folder empty has no photos').waitFor();
    assert.equal(await page.getByText(/photos finished/).count(), 0);
    assert.deepEqual(page.faults, []);
  });

  test('shows the model that was deployed or chosen, also after a reload', async () => {
    const choice = page.getByLabel('Model', {exact: true});
    const panel = await openPanel(page, 'Deploy model');
    await panel.getByLabel('Files').setInputFiles(model('traffic.onnx'));
    await submit(panel, 'Deploy', 'traffic is ready');
    await until('the new model', async () => await choice.inputValue() === 'traffic');
    await choice.selectOption('shapes');
    await choice.selectOption('traffic');
    await showView(page, 'visits');
    await page.reload();
    await showView(page, 'cluster');
    assert.equal(await choice.inputValue(), 'traffic');

    const onBrokersPort = await open(`${cluster.url}?model=traffic`);
    assert.equal(await onBrokersPort.getByLabel('Model', {exact: true}).inputValue(), 'traffic');
    await onBrokersPort.close();
  });

  test('reports a failure after its panel was closed', async () => {
    const panel = await openPanel(page, 'Deploy model');
    const closed = panel.waitFor({state: 'detached'});
    await page.route('**/dashboard/deploy', route => closed.then(() => route.continue()), {times: 1});
    await panel.getByLabel('Files').setInputFiles({name: 'broken.onnx', mimeType: 'text/plain', buffer: Buffer.from('no model')});
    await button(panel, 'Deploy').click();
    await page.keyboard.press('Escape');
    const alert = page.getByRole('alert').filter({hasText: /Deploy a model.* failed: .*broken\.onnx/});
    await alert.waitFor();
    await shoot(page, 'late-failure', false);
    await button(alert, 'Dismiss').click();
    await alert.waitFor({state: 'detached'});
  });

  test('keeps the settings of a camera that is added again', async () => {
    await cluster.hyps('deploy', model('traffic.onnx'), '--name', 'traffic');
    await addRoad('--zone', 'all=0,0,1,0,1,1,0,1', '--line', 'gate=0.5,0,0.5,1', '--applies-to', 'all=car,person', '--min-stay', 'all=0.1',
                  '--directions', 'gate=in,out', '--only', 'car', '--display-name', 'Road');
    const before = await road();
    const panel = await openPanel(page, 'Add camera');
    await panel.getByLabel('Name', {exact: true}).fill('road');
    await panel.getByLabel('Address').fill(model('traffic.mp4'));
    await button(panel, 'Change address').waitFor();
    await shoot(page, 'add-again', false);
    await submit(panel, 'Change address', 'road is unchanged');
    const after = await road();
    for (const key of ['zones', 'lines', 'only', 'model', 'display_name']) assert.deepEqual(after[key], before[key]);
  });

  test('lets settings and counts follow shapes that are renamed and moved', async () => {
    await until('a crossing', async () => (await counts()).includes('"gate"'), 90_000);
    await cluster.hyps('camera', 'set', 'road', '--enabled', 'off');
    const panel = await openPanel(page, 'Zones and lines of Road');
    await panel.getByText('There is no image').waitFor();
    await panel.getByLabel('Zone', {exact: true}).fill('street');
    await panel.getByLabel('Line', {exact: true}).fill('drive');
    await panel.getByLabel('Points').last().fill('0.4,0,0.4,1');
    await submit(panel, 'Save', /^road has 1 zone and 1 line\s*$/);
    const {applies_to, min_stay, directions} = await road();
    assert.deepEqual([applies_to, min_stay, directions], [{street: 'car,person'}, {street: '0.1'}, {drive: 'in,out'}]);
    assert.match(await counts(), /"drive"/);
    assert.doesNotMatch(await counts(), /"gate"/);
  });

  test('stops an editor from undoing the change of another', async () => {
    const panel = await openPanel(page, 'Zones and lines of Road');
    await until('the latest report', async () => await panel.getByLabel('Line', {exact: true}).inputValue() === 'drive');
    await panel.getByLabel('Line', {exact: true}).fill('exit');
    const {revision} = await road();
    await cluster.hyps('camera', 'set', 'road', '--zone', 'theirs=0,0,1,0,1,1');
    await panel.getByText('Somebody else has changed').waitFor();
    await button(panel, 'Save').click();
    await panel.getByText('Nothing is saved').waitFor();
    await shoot(page, 'outdated-editor', false);

    // An editor that has not heard of the change yet is stopped by the gateway.
    const reply = await page.request.post(`${cluster.gatewayUrl}/dashboard/edit-camera`, {headers: {'Hyps-Login': '{}'}, data: {name: 'road', revision}});
    assert.match((await reply.json()).error, /changed meanwhile/);

    await panel.getByRole('button', {name: 'Load their changes'}).click();
    await panel.getByLabel('Line', {exact: true}).fill('exit');
    await submit(panel, 'Save', 'road has 2 zones and 1 line');
    assert.deepEqual(Object.keys((await road()).zones), ['street', 'theirs']);
  });

  test('forgets the picture of a camera that is turned off, or replaced', async () => {
    const showsNoPicture = async health => {
      for (const one of [page, await open(`${cluster.gatewayUrl}#cameras`)]) {
        await one.locator(`.camera.${health}`).getByRole('button', {name: /^Zones and lines/}).click();
        await one.waitForTimeout(2500);  // The page asks for pictures every second.
        assert.equal(await one.getByRole('img', {name: /latest image/}).count(), 0);
        await (one === page ? page.keyboard.press('Escape') : one.close());
      }
    };
    const turnOn = async () => {
      await cluster.hyps('camera', 'set', 'road', '--enabled', 'on');
      await page.locator('.camera img').waitFor();
    };
    await turnOn();
    await cluster.hyps('camera', 'set', 'road', '--enabled', 'off');
    await showsNoPicture('off');
    await turnOn();
    await cluster.hyps('camera', 'remove', 'road');
    await cluster.hyps('camera', 'add', 'road', `${cluster.gatewayUrl}/missing.jpg`, '--model', 'traffic', '--no-wait');
    await showsNoPicture('failed');
  });

  test('says that the visits of a removed camera stay, and offers to delete them', async () => {
    const kept = await openPanel(page, 'Remove road');
    await kept.getByText('its counts stay').waitFor();
    await shoot(page, 'remove', false);
    await submit(kept, 'Remove', 'road is removed');
    const fresh = await open(cluster.gatewayUrl);
    await fresh.getByRole('link', {name: 'visits'}).click();
    await fresh.locator('.visit').first().waitFor();

    await addRoad();
    const deleted = await openPanel(page, 'Remove road');
    await deleted.getByLabel('Also delete').check();
    await submit(deleted, 'Remove', 'together with its visits and counts');
    await fresh.getByText('No camera has seen an object yet').waitFor();
    assert.doesNotMatch(await counts(), /"road"/);
    assert.deepEqual([...page.faults, ...fresh.faults], []);
  });
});
